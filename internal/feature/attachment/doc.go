// Package attachment makes the files of rooms available on every node.
//
// A file is stored in the data folders of its room's replicas, or in a bucket that all
// nodes share (docs/adr/0039-file-replication.md). Nodes reach each other's folders by HTTP
// over low-priority mesh streams. Package files implements uploads, downloads and signed URLs.
//
// The leader of a group keeps a referenceIndex of its messages, and each node an inventory of its
// folder. Service.reconcile decides about one file: keep, copy or release. A file is queued for that
// when its record changes, when the leader sends a notice, when the digests of two replicas differ,
// or when a sweep of the store finds it out of date. Downloads, copies and backups use the same
// search for its messages, and Service.findWaiting for scheduled and pending ones.
//
// Every copy is made by a fetchRequest. Service.replicate sends these for a new upload, together with
// the file if it is small (Service.push), and a repairPass for queued files. A groupAudit on each
// leader counts the copies of the indexed files.
//
// [Service] checks read access to a room when it issues a signed URL (files.Signed), and the URL's
// urlGrant for as long as the URL is used. A remoteStore
// fetches the files of other nodes into a blob.Cache. [Service.PreSend] links forwarded files to a
// room before their message is sent.
package attachment
