package replica

// The kinds of items, which their first byte says:
//
//	entry     see [Entry]; it is only found in files
//	large          a want: its entries are larger than an item may be, and have to be asked for otherwise
//	metadata       and the want for it, see [Metadata]
const (
	itemEntry byte = iota + 16
	_              // Three numbers are not used.
	_
	_
	itemLarge
	itemMetadata
	itemWantMetadata
)
