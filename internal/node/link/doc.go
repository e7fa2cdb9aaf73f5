// Package link carries bytes between nodes: datagrams in envelopes, sealed streams, and the format
// of the messages in both. It knows neither the protocol nor what a message means.
package link
