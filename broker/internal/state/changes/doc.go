// Package changes passes the changes of a broker's tables, such as topics and consumer groups, through the commit log.
//
// A master changes a table and appends the resulting row as a record (package change). A request that makes changes
// runs in [Service.Do], which answers when a send would. A slave applies the records in their order, and a promotion
// applies the rest first.
//
// The files of the large tables are snapshots, written a while after a change and at a stop. topics.json names the log
// offset that the snapshots cover, and a start applies the records from there. The other kinds of rows are saved at once,
// or act on the consumers' progress, so a start skips those records that have had their effect.
//
// The log alone does not make a slave's tables equal to the master's: the slave's log may begin late, a cut may have
// removed a change that the slave has applied, and files can be edited. So a slave copies all rows on each connection.
//
// Invariants:
//   - The snapshots hold every change below their log offset. The first later record pins the log.
//   - A change from the log takes effect even if the disk refuses the table's file. Until the file is written, a start
//     applies the record again.
//   - A copy of the master's rows never overwrites a row that a later record has set.
//
// Example: the snapshots cover log offset 1,000, and records at 1,200 and 1,500 create two topics. After a kill, the
// start loads the snapshots and applies both records. A slave that has applied both, and then gets a copy taken at 1,300,
// keeps the second topic although the copy lacks it.
//
// A broker without replicas and backup logs the changes of large tables. While the snapshots are up to date, such a broker writes a
// small table's file at once and logs nothing.
package changes
