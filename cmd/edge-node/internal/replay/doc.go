// Package replay sends recorded chats through a cluster and verifies their delivery.
//
// Each record takes effect exactly once. Its ID derives from the run's name and its line
// number, so a run with the same name resumes where it stopped. The result depends only on
// what subscribers received, compared with what was sent and acknowledged.
package replay
