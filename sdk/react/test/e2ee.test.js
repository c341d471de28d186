// The tests of encrypted rooms share one cluster and one Chromium. The last one cuts the site off.
import './e2ee/secrecy.js'
import './e2ee/reach.js'
import './e2ee/backup.js'
import './e2ee/devices.js'
import './e2ee/store.js'
import './e2ee/voice.js'
import './e2ee/example.js'
import './e2ee/site.js'
