package client

import (
	"bufio"
	"bytes"
	"context"
	"io"
	"iter"
)

// stream sends a request whose answer is a stream of JSON values, and decodes them. Each line that
// begins with the prefix has a value after it. An error ends the sequence.
func stream[T any](ctx context.Context, c *Client, method, path string, body any, prefix string) iter.Seq2[T, error] {
	return func(yield func(T, error) bool) {
		var none T
		answer, err := c.open(ctx, method, path, body)
		if err != nil {
			yield(none, err)
			return
		}
		defer answer.Close()
		limited := &io.LimitedReader{R: answer}
		for lines := bufio.NewReader(limited); ; {
			limited.N = int64(c.maxAnswer)
			line, err := lines.ReadBytes('\n')
			switch {
			case err == io.EOF && len(line) == 0:
				return
			case err != nil && limited.N == 0:
				yield(none, c.tooLong())
				return
			case err != nil:
				yield(none, brokenOff(ctx, err))
				return
			}
			line, ok := bytes.CutPrefix(line, []byte(prefix))
			if !ok || len(bytes.TrimSpace(line)) == 0 { // An empty line only shows that the stream is alive.
				continue
			}
			var value T
			if err := decode(line, &value); !yield(value, err) || err != nil {
				return
			}
		}
	}
}

func failed[T any](err error) iter.Seq2[T, error] {
	return func(yield func(T, error) bool) {
		var none T
		yield(none, err)
	}
}
