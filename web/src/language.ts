import { localStore } from './storage'

/** The language of the pages: the browser's, until the user chooses another. */
export const language = (localStore.getItem('language') ?? navigator.language).startsWith('zh') ? 'zh' : 'en'

export function switchLanguage() {
  localStore.setItem('language', language === 'zh' ? 'en' : 'zh')
  location.reload()
}

/** Makes what says a text in the language of the page; a {} in it is for what differs. */
export const speaker =
  (chinese: Record<string, string>) =>
  (text: string, ...with_: (string | number)[]): string => {
    const said = language === 'zh' ? (chinese[text] ?? text) : text
    return with_.reduce<string>((s, w) => s.replace('{}', () => String(w)), said)
  }
