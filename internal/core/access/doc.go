// Package access decides who still has access to an app.
//
// [Service.Check] answers whether a credential is still valid, and [Service.End] ends a user's access. Both
// follow the table in package accessend, which the manual prints. The package also says what kind of user
// an ID belongs to, and what an external user may see. See docs/adr/0068-one-owner-of-access.md.
//
// A credential is not found and deleted when access ends, because its record may be unreachable, or may
// return with a backup. It stores a [Stamp] of what was known at its creation, and each use compares that
// with what the node knows now. Deleting the record is only a cleanup.
//
// # Add a kind of credential
//
//  1. Give it a column in package accessend, and a probe in test/mesh/access/accessend_test.go.
//  2. Call [Service.Register] in the feature's New. A node does not start while a column has no owner. The
//     zero [Column] applies every clause; add a [Step] only if an ending must delete something.
//  3. Embed a [Stamp] in its record. Take it from [Service.StampFor] before the rest of the request's work,
//     so that an ending in the meantime ends the new credential too.
//  4. At each use, refuse it unless [Service.Check] returns nil. Delete its record only if [Ended] is true
//     for that error.
//  5. To revoke a single one, append its [Removal] to the revocation log before deleting its record.
//
// Something that lasts only as long as a client's token, such as a call, needs no column. It keeps the result
// of [Service.TokenOf], and checks that.
//
// The tests of whole nodes are in test/mesh/access.
package access
