import type { ReactNode } from 'react'
import { chooseLanguage, chosenLanguage } from '../language'
import { say } from './words'

/** Each language has its own name, so that a user finds it on a page that they cannot read. */
export function LanguageChoice(): ReactNode {
  return (
    <label className="language">
      {say('Language')}
      <select name="language" className="starling-input" value={chosenLanguage} onChange={(event) => chooseLanguage(event.target.value)}>
        <option value="">{say('Same as the browser')}</option>
        <option value="en" lang="en">
          English
        </option>
        <option value="zh" lang="zh">
          简体中文
        </option>
      </select>
    </label>
  )
}
