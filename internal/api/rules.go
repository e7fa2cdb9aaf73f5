package api

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/selkie-go/selkie/internal/escape"
	"github.com/selkie-go/selkie/internal/input"
)

// A checked request has rules beyond the types of its fields. check also normalizes it: texts
// become bytes, and spaces around addresses and ids are dropped.
type checked interface{ check(*fields) error }

func (f *fields) has(name string) bool    { return f.given[name] != nil && !f.isNull(name) }
func (f *fields) isNull(name string) bool { return string(f.given[name]) == "null" }

// require returns an error for the first field that is missing.
func (f *fields) require(names ...string) error {
	for _, name := range names {
		if !f.has(name) {
			return cmp.Or(f.expect(name), fmt.Errorf("%s is missing", name))
		}
	}
	return nil
}

// expect checks optional fields. If none of them is given, it refuses an unknown field, which is
// probably a misspelling.
func (f *fields) expect(names ...string) error {
	if f.unknown == "" || slices.ContainsFunc(names, f.has) {
		return nil
	}
	return fmt.Errorf("%s is not known, and %s is missing: the fields are %s", f.unknown, names[0], strings.Join(f.names, ", "))
}

// takeText sets the bytes of a field from the field with the suffix _text.
func (f *fields) takeText(name string, value *[]byte, text *string) error {
	if f.isNull(name+"_text") && !f.has(name) {
		return fmt.Errorf(`%s_text is null: write "" for an empty %[1]s`, name)
	}
	if text == nil {
		return f.expect(name)
	}
	if f.has(name) && !bytes.Equal(*value, []byte(*text)) {
		return fmt.Errorf("%s and %[1]s_text differ: give one of them", name)
	}
	*value = []byte(*text)
	return nil
}

// requireWord requires a field that is not blank, and drops the spaces around it.
func (f *fields) requireWord(name string, value *string) error {
	if *value = strings.TrimSpace(*value); *value == "" && f.has(name) {
		return fmt.Errorf("%s is empty", name)
	}
	return f.require(name)
}

func (r *JoinRequest) check(f *fields) error {
	if err := f.require("seeds", "timeout_seconds"); err != nil {
		return err
	}
	var list input.SeedList
	for i, seed := range r.Seeds {
		r.Seeds[i] = strings.TrimSpace(seed)
		list.Add("", seed)
	}
	switch {
	case len(r.Seeds) == 0:
		return errors.New("seeds is empty")
	case len(list.Seeds) == 0: // One valid seed is enough to join.
		return fmt.Errorf("seeds: %w", list.Err())
	}
	return nil
}

func (r *TagsRequest) check(f *fields) error {
	for _, key := range r.Unset {
		if _, ok := r.Set[key]; ok {
			return fmt.Errorf("set and unset both have %s", escape.Short(key))
		}
	}
	if len(r.Set)+len(r.Unset) == 0 {
		clear(f.given) // Empty fields count as missing.
	}
	return f.expect("set", "unset")
}

func (r *SendRequest) check(f *fields) error {
	return cmp.Or(f.requireWord("to", &r.To), f.takeText("payload", &r.Payload, r.PayloadText))
}

func (r *BroadcastRequest) check(f *fields) error {
	return f.takeText("payload", &r.Payload, r.PayloadText)
}

func (r *QueryRequest) check(f *fields) error {
	r.To = strings.TrimSpace(r.To)
	switch {
	case f.given["to"] != nil && r.To == "":
		return fmt.Errorf("to is empty: name a member, or all with %q", All)
	case f.given["tags"] != nil && len(r.Tags) == 0:
		return errors.New("tags is empty: leave it out to ask all members")
	case r.To != "" && r.To != All && r.Tags != nil:
		return errors.New("to names one member, and tags chooses several: give one of them")
	}
	err := cmp.Or(f.expect("to", "tags"), f.takeText("payload", &r.Payload, r.PayloadText), f.require("timeout_seconds"))
	if r.To == All { // "*" is also sent with tags, so a misspelt "tags" must still be refused.
		r.To = ""
		err = cmp.Or(err, f.expect("tags"))
	}
	return err
}

func (r *PingRequest) check(f *fields) error {
	return cmp.Or(f.requireWord("to", &r.To), f.require("timeout_seconds"))
}

func (r *ForgetRequest) check(f *fields) error { return f.requireWord("addr", &r.Addr) }

func (r *KeyRequest) check(f *fields) error    { return f.requireWord("id", &r.ID) }
func (r *NewKeyRequest) check(f *fields) error { return f.requireWord("key", &r.Key) }

// Validation is strict, because the answer to a misspelt or empty request could be mistaken for
// proof of a revocation.
func (r *AccessRequest) check(f *fields) error {
	if err := f.onlyKnown(); err != nil {
		return err
	}
	if r.Members < 0 {
		return errors.New("members is negative")
	}
	if f.given["refuses_certificate"] != nil && r.RefusesCertificate == "" {
		return errors.New("refuses_certificate is empty")
	}
	if f.given["refuses_key"] != nil {
		return f.requireWord("refuses_key", &r.RefusesKey)
	}
	return nil
}

func (*DrainRequest) check(f *fields) error  { return f.refuseUnknown() }
func (*ResumeRequest) check(f *fields) error { return f.refuseUnknown() }

// refuseUnknown refuses any unknown field, because the client may have meant it to name another
// member or a service.
func (f *fields) refuseUnknown() error {
	if f.unknown == "" {
		return nil
	}
	return fmt.Errorf("%s is not known: the request is for the member that gets it, with all its services", f.unknown)
}

// CheckLeave refuses a request to leave that names a member, or has too many fields to tell. It
// ignores any other body.
func CheckLeave(body []byte, parameters []string) error {
	names := slices.Clone(parameters)
	if object, err := objectIn(body); err == nil {
		if err := checkFieldCount(object); err != nil {
			return err
		}
		for name := range members(object) {
			names = append(names, name)
		}
	}
	targets := []string{"addr", "address", "host", "ip", "member", "members", "name", "node", "nodes", "target", "to"}
	for _, name := range names {
		if slices.Contains(targets, strings.ToLower(name)) {
			return fmt.Errorf("%s is not known: only the agent that gets this request can leave", name)
		}
	}
	return nil
}
