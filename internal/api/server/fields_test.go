package server

import (
	"encoding/json"
	"maps"
	"os"
	"reflect"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/selkie-go/selkie"
	"github.com/selkie-go/selkie/client"
	"github.com/selkie-go/selkie/internal/api"
	"github.com/selkie-go/selkie/internal/dev/assert"
	"github.com/selkie-go/selkie/internal/dev/nodetest"
)

// documentedFields returns the types in one of the reference's tables of fields.
func documentedFields(t *testing.T, title string) map[string]string {
	reference, err := os.ReadFile("../../../docs/reference/http-api.md")
	assert.Must(t, err)
	_, section, _ := strings.Cut(string(reference), "### "+title+" fields")
	section, _, _ = strings.Cut(section, "\n#")
	fields := make(map[string]string)
	for _, row := range regexp.MustCompile("(?m)^\\| `(\\w+)` \\| ([^|]+) \\|").FindAllStringSubmatch(section, -1) {
		fields[row[1]] = row[2]
	}
	return fields
}

// fieldsOf returns the JSON type of each field in some samples. A field is optional if one lacks it.
func fieldsOf(t *testing.T, samples ...any) map[string]string {
	names := map[reflect.Kind]string{
		reflect.String: "string", reflect.Float64: "number", reflect.Bool: "boolean", reflect.Slice: "array", reflect.Map: "object",
	}
	fields, counts := make(map[string]string), make(map[string]int)
	for _, sample := range samples {
		text, err := json.Marshal(sample)
		assert.Must(t, err)
		var object map[string]any
		assert.Must(t, json.Unmarshal(text, &object))
		for name, value := range object {
			fields[name] = names[reflect.ValueOf(value).Kind()]
			counts[name]++
		}
	}
	for name, count := range counts {
		if count < len(samples) {
			fields[name] += ", optional"
		}
	}
	return fields
}

// samplesOf returns the zero value of a struct, and one in which no optional field is empty.
func samplesOf[T any]() []any {
	var zero, full T
	for _, field := range reflect.ValueOf(&full).Elem().Fields() {
		switch kind := field.Kind(); {
		case !field.CanSet():
		case kind == reflect.String:
			field.SetString("x")
		case kind == reflect.Bool:
			field.SetBool(true)
		case kind == reflect.Slice:
			field.Set(reflect.MakeSlice(field.Type(), 1, 1))
		case kind == reflect.Pointer:
			field.Set(reflect.New(field.Type().Elem()))
		case field.CanInt(), field.CanUint(), field.CanFloat():
			field.Set(reflect.ValueOf(1).Convert(field.Type()))
		}
	}
	return []any{zero, full}
}

func TestReferenceHasTheFieldsOfEachType(t *testing.T) {
	for title, samples := range map[string][]any{
		"Member":       samplesOf[selkie.Member](),
		"Endpoint":     samplesOf[client.Service](),
		"Map entry":    samplesOf[client.Entry](),
		"Lease holder": samplesOf[client.Holder](),
		"Lease grant":  samplesOf[api.Granted](),
	} {
		assert.Equal(t, title, documentedFields(t, title), fieldsOf(t, samples...))
	}
}

func TestReferenceHasTheFieldsOfCauses(t *testing.T) {
	nodetest.WithNode(t, func(t *testing.T, n *selkie.Node) {
		left := selkie.Cause{State: selkie.Left}
		down := selkie.Cause{State: selkie.Down, Accuser: n.Self().ID, LastHeard: time.Now()}
		assert.Equal(t, "the fields", documentedFields(t, "Cause"), fieldsOf(t, left, down))
	})
}

func TestReferenceHasTheFieldsOfSelf(t *testing.T) {
	// The last sample decides the types, and has what samplesOf cannot fill.
	samples := append(samplesOf[client.Self](), client.Self{
		Member:            selkie.Member{Cause: new(selkie.Cause), BeganEarlier: true, NeverMet: true},
		Members:           map[string]int{},
		Problems:          []client.Problem{},
		CertificateExpiry: time.Now(),
	})
	documented := documentedFields(t, "Member")
	maps.Copy(documented, documentedFields(t, "Self"))
	assert.Equal(t, "the fields", documented, fieldsOf(t, samples...))
}

func TestReferenceHasTheFieldsOfEvents(t *testing.T) {
	nodetest.WithNode(t, func(t *testing.T, n *selkie.Node) {
		s := New(n, Config{})
		stream := follow(t, s, "events")
		time.Sleep(time.Second)
		s.events.Deliver(api.KindMessage, n.Self().ID, []byte("hello"))
		samples := append(samplesOf[selkie.Event](), selkie.Event{Old: n.Self().ID, Member: selkie.Member{Cause: new(selkie.Cause), BeganEarlier: true, NeverMet: true}})
		for _, line := range stream.after(time.Second) {
			if data, ok := strings.CutPrefix(line, "data: "); ok {
				samples = append(samples, json.RawMessage(data))
			}
		}
		documented := documentedFields(t, "Member")
		maps.Copy(documented, documentedFields(t, "Event"))
		assert.Equal(t, "the fields", documented, fieldsOf(t, samples...))
	})
}
