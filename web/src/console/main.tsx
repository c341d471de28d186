import { render } from 'preact'
import './style.css'

render(
  <main>
    <h1>Starling console</h1>
    <p>
      To sign in, run <code>edge-node console</code> and open the link that it prints.
    </p>
  </main>,
  document.getElementById('page')!,
)
