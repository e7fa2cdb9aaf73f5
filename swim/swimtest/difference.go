package swimtest

import (
	"bytes"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/selkie-go/selkie/swim"
)

// difference says how what arrived differs from what was sent, apart from
// what does not travel.
func difference[ID comparable](sent, got *swim.Packet[ID]) string {
	switch {
	case got.Header != sent.Header:
		return "header: " + differingFields(sent.Header, got.Header)
	case got.PadTo != 0:
		return "PadTo is not 0"
	case len(got.Updates) != len(sent.Updates):
		return fmt.Sprintf("%d updates, want %d", len(got.Updates), len(sent.Updates))
	case !slices.EqualFunc(got.Payloads, sent.Payloads, bytes.Equal):
		return fmt.Sprintf("payloads %x, want %x", got.Payloads, sent.Payloads)
	}
	for i, u := range got.Updates {
		switch want := sent.Updates[i]; {
		case u.Member != want.Member:
			return fmt.Sprintf("update {%v}: %s", want, differingFields(want.Member, u.Member))
		case u.Remaining != want.Remaining:
			return fmt.Sprintf("update {%v}: Remaining is %d, want %d", want, u.Remaining, want.Remaining)
		case !slices.Equal(u.By, want.By):
			return fmt.Sprintf("update {%v}: By is %v, want %v", want, u.By, want.By)
		}
	}
	return ""
}

// differingFields names the exported fields in which two structs differ, with both values.
func differingFields[T comparable](want, got T) string {
	var fields []string
	for field, wanted := range reflect.ValueOf(want).Fields() {
		if value := reflect.ValueOf(got).FieldByIndex(field.Index); field.IsExported() && !value.Equal(wanted) {
			fields = append(fields, fmt.Sprintf("%s is %+v, want %+v", field.Name, value, wanted))
		}
	}
	return strings.Join(fields, "; ")
}
