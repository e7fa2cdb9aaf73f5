package concern

import "github.com/selkie-go/selkie/internal/nokey"

// A KeyUse names the members that encrypt with a key, accept it and refuse it. Each list is written
// for people, and leaves out the members whose keys are unknown.
type KeyUse struct {
	ID, Using, Accepting, Refusing string
	IsPrimary                      bool // This member encrypts with the key.
}

// Concerns returns a concern unless the members agree about the key.
func (k KeyUse) Concerns() []Concern {
	switch {
	case k.Refusing != "" && k.Using != "" && k.ID == nokey.Name:
		return []Concern{NotEncrypting.With("a key is required by " + k.Refusing + ", but there is no encryption yet at " + k.Using)}
	case k.Refusing != "" && (k.Using != "" || k.IsPrimary):
		return []Concern{KeyMissing.With("key " + k.ID + " is in use, but is missing at " + k.Refusing)}
	case k.Refusing != "":
		return []Concern{KeyPartlyAccepted.With("key " + k.ID + " is accepted by " + k.Accepting + ", but not by " + k.Refusing)}
	case k.Using != "" && !k.IsPrimary:
		return []Concern{KeyPartlyUsed.With("a rotation is not finished: key " + k.ID + " is in use at " + k.Using)}
	}
	return nil
}
