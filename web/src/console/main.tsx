import { render } from 'preact'
import '../base.css'
import { language } from '../language'
import { session } from './api'
import { startRouting } from './route'
import { Shell } from './shell'
import { SignIn } from './signin'
import './layout.css'
import './ui/form.css'
import './ui/style.css'

function Console() {
  const now = session.value
  if (now === undefined) return null
  // The key discards everything that an earlier session has loaded.
  return now ? <Shell key={JSON.stringify(now)} session={now} /> : <SignIn />
}

document.documentElement.lang = language === 'zh' ? 'zh-Hans' : 'en'
startRouting()
render(<Console />, document.getElementById('page')!)
