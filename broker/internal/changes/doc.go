// Package changes passes the changes of a broker's tables through its log.
//
// A master changes a table and appends the resulting row as a record (package change). A request that makes changes
// runs in [Service.Do], which answers when a send would. A slave applies the records in their order, and a promotion
// applies the rest first.
//
// The files of the large tables are snapshots. They are written a while after a change and at a stop, and topics.json
// names the log offset that they cover; a start applies the records from there. The other kinds of rows are saved at
// once, or act on the consumers' progress, so their records are applied only once.
//
// A change from the log takes effect even if the disk refuses its file. The file is written with the next snapshot that
// succeeds, and until then a start applies the record again.
//
// The log alone does not make a slave's tables equal to its master's: it may begin late, a cut may have removed a change
// that the slave has made, and files can be edited. A slave therefore copies all rows once on each connection to a
// master, and keeps those that later records have set.
//
// A broker without replicas logs only the changes of large tables. It writes a small table's file at once, so that its
// log holds nothing but messages.
package changes
