// Package attachment makes the files of rooms available on every node.
//
// Files are stored either in a bucket that all nodes share, or in the data folder
// of the node that received the upload. In the second case, other nodes reach them
// by HTTP over mesh streams, and a node hands its files off before it is
// decommissioned. Package files implements uploads, downloads and signed URLs.
//
// [Service] checks access to a room only when it issues a signed URL (files.Signed). A remoteStore
// fetches the files of other nodes into a blob.Cache. [Service.PreSend] links forwarded files to a
// room before their message is sent.
package attachment
