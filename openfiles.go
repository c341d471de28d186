package starling

import "github.com/starling-im/starling/internal/connlimit"

// maxStoreFiles limits the files that the store keeps open.
const maxStoreFiles = 1000

// storeFiles, httpFiles and sessionFiles divide Env.Files. Each is 0 if there is no limit.
func (e Env) storeFiles() int { return min(e.Files/8, maxStoreFiles) }
func (e Env) httpFiles() int  { return min(e.Files/4, connlimit.MaxConnections) }

// sessionFiles leaves an eighth for attachments and for requests to other servers.
func (e Env) sessionFiles() int { return e.Files - e.storeFiles() - e.httpFiles() - e.Files/8 }
