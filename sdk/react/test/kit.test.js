// The tests of the components share one node and one browser.
import './kit/messages.js'
import './kit/sending.js'
import './kit/composer.js'
import './kit/list.js'
import './kit/settings.js'
import './kit/sign-out.js'
import './kit/notifications.js'
import './kit/links.js'
