package explain

import (
	"fmt"
	"strconv"
	"strings"
	"time"
)

// clock returns a local time. It has the date if it is long ago.
func clock(t time.Time) string {
	if time.Since(t) > 12*time.Hour {
		return t.Local().Format(time.Stamp)
	}
	return t.Local().Format(time.TimeOnly)
}

// span returns a duration in one unit.
func span(d time.Duration) string {
	switch {
	case d < time.Second:
		return fmt.Sprintf("%.1f s", max(d, 0).Seconds())
	case d < 100*time.Second:
		return fmt.Sprintf("%.0f s", d.Seconds())
	case d < 100*time.Minute:
		return fmt.Sprintf("%.0f min", d.Minutes())
	case d < 48*time.Hour:
		return fmt.Sprintf("%.0f h", d.Hours())
	}
	return fmt.Sprintf("%.0f days", d.Hours()/24)
}

// number returns a count with commas.
func number(n int) string {
	if n < 1000 {
		return strconv.Itoa(n)
	}
	return fmt.Sprintf("%s,%03d", number(n/1000), n%1000)
}

func plural(n int, one, many string) string {
	if n == 1 {
		return one
	}
	return many
}

func count(n int, noun string) string { return number(n) + " " + plural(n, noun, noun+"s") }

// list returns the first names, and the number of the others.
func list(names []string) string {
	const most = 5
	switch n := len(names); {
	case n > most:
		return strings.Join(names[:most-1], ", ") + " and " + count(n-most+1, "other")
	case n > 1:
		return strings.Join(names[:n-1], ", ") + " and " + names[n-1]
	}
	return strings.Join(names, "")
}

// are returns a sentence that says the same about each name.
func are(names []string, what string) string {
	return list(names) + plural(len(names), " is ", " are ") + what
}

// sentence capitalizes text and adds a full stop. text must begin with a fixed word, not a user-supplied name.
func sentence(text string) string { return strings.ToUpper(text[:1]) + text[1:] + "." }
