// Package provider sends one notification to one device through Web Push (RFC 8030, 8291 and
// 8292, which UnifiedPush also uses), APNs or FCM, and classifies the answer.
//
// It keeps no queue and repeats a request only to renew an expired token: the caller
// decides when to try again. Text is shortened to the provider's size limit before it is
// sent. Redirects are never followed, and answers are read up to a limit. No error or
// [Result] contains a key or a device's address.
package provider
