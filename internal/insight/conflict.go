package insight

// A ConflictError says why a join could overwrite values of the maps.
type ConflictError struct{ Reason string }

func (e *ConflictError) Error() string { return "selkie: " + e.Reason }
