package chart

import (
	"math"
	"strconv"
	"strings"
)

// Number formats a value with four significant digits, thousands separators, and powers of ten for
// very small and large values.
func Number(v float64) string {
	switch size := math.Abs(v); {
	case math.IsNaN(v):
		return "–"
	case math.IsInf(v, 0):
		return sign(v) + "∞"
	case v == 0:
		return "0"
	case size < 1e-4 || size >= 1e12:
		return power(v)
	case size >= 999.95:
		return sign(v) + grouped(strconv.FormatFloat(math.Round(size), 'f', 0, 64))
	default:
		return sign(v) + strconv.FormatFloat(size, 'g', 4, 64)
	}
}

// Count formats a number with thousands separators.
func Count(n int) string {
	if n < 0 {
		return "−" + Count(-n)
	}
	return grouped(strconv.Itoa(n))
}

// sign returns a typographic minus for a negative number.
func sign(v float64) string {
	if v < 0 {
		return "−"
	}
	return ""
}

// grouped inserts thousands separators.
func grouped(digits string) string {
	for i := len(digits) - 3; i > 0; i -= 3 {
		digits = digits[:i] + "," + digits[i:]
	}
	return digits
}

var superscript = strings.NewReplacer("-", "⁻", "0", "⁰", "1", "¹", "2", "²", "3", "³", "4", "⁴", "5", "⁵", "6", "⁶", "7", "⁷", "8", "⁸", "9", "⁹")

// power returns a value as a factor and a power of ten.
func power(v float64) string {
	factor, exponent, _ := strings.Cut(strconv.FormatFloat(math.Abs(v), 'e', 2, 64), "e")
	n, _ := strconv.Atoi(exponent)
	raised := "10" + superscript.Replace(strconv.Itoa(n))
	factor = strings.TrimSuffix(strings.TrimRight(factor, "0"), ".")
	if factor == "1" {
		return sign(v) + raised
	}
	return sign(v) + factor + "×" + raised
}
