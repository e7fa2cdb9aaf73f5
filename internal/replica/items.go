package replica

// The kinds of items, which their first byte says:
//
//	entry, change  see [Entry]; an entry is for one member that lacks it, a change for all
//	sketch         since u64 | bits u8 | first u16 | key 2 u64 | cells: of the sums that begin with these bits
//	want           sum u64 …: asks for these entries, or for all if there is no sum
//	large          a want: its entries are larger than an item may be, and have to be asked for otherwise
//	metadata       and the want for it, see [Metadata]
const (
	itemEntry byte = iota + 16
	itemChange
	itemSketch
	itemWant
	itemLarge
	itemMetadata
	itemWantMetadata
)

// IsItem reports whether bytes can be an item of a store. The first byte of an item is from 16
// to 31.
func IsItem(b []byte) bool { return len(b) > 0 && b[0]>>4 == 1 }

// IsEntry reports whether an item is an entry of a map or of the metadata, which asks for nothing.
func IsEntry(b []byte) bool { return len(b) > 0 && (b[0] == itemEntry || b[0] == itemMetadata) }

// IsForStore reports whether an item is one for [Store.Exchange].
func IsForStore(b []byte) bool {
	return len(b) > 0 && (b[0] == itemEntry || b[0] == itemSketch || b[0] == itemWant)
}
