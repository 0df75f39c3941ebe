// Package longpoll (internal to WheelMQ) holds pulls, pops and notifications that found no message, until one arrives,
// they time out, or their connection closes. Nothing is polled: the store reports arrivals, and heaps on the wire
// clock hold the deadlines. The service's goroutines also run reads that are too slow for an event loop, because the
// records are not in memory or the filter is expensive.
//
// An arrival resumes all pulls of its queue whose filter matches. Pops compete for messages, so they wait in a pop
// queue per group and topic, with one list per queue ID and one for any queue. An arrival resumes the first matching
// pop of a list. A pop queue also listens to its group's retry topics. Every 800th record resumes a pop whose filter
// does not match, so that the group skips ahead and shows no lag. A reply that leaves messages behind resumes the
// next pop, and so does an unblocked queue.
//
// A message can arrive between a read and the parking of its request, so the caller checks again afterwards. A pop resumes
// immediately only if more messages are available than its read saw; an unreadable message therefore causes no busy loop.
//
// # Concurrency
//
// Waiters are partitioned into shards: pulls by topic and queue, and pops by topic and group. No goroutine holds the locks of two
// shards. The locks of the worker pools and of the topic index are leaves.
//
// The goroutine that reports an arrival only compares tags, for a limited number of pulls. Other filters are deferred: a worker parses
// each new record once, and evaluates them without a lock. That work, and the waiters with SQL92 filters, have their own pool of
// workers, so that they do not delay the remaining consumers. The numbers of shards and workers follow GOMAXPROCS.
package longpoll
