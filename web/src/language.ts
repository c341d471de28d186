import { localStore } from './storage'

/** The language that the user has chosen in this browser, or ''. */
export const chosenLanguage = localStore.getItem('language') ?? ''

/** The language of the pages: the browser's, until the user chooses another. */
export const language = (chosenLanguage || navigator.language).startsWith('zh') ? 'zh' : 'en'

/** Reloads the page in a language, or with '' in the browser's. */
export function chooseLanguage(choice: string): void {
  localStore.setItem('language', choice)
  location.reload()
}

export const switchLanguage = (): void => chooseLanguage(language === 'zh' ? 'en' : 'zh')

/** Makes what says a text in the language of the page; a {} in it is for what differs. */
export const speaker =
  (chinese: Record<string, string>) =>
  (text: string, ...with_: (string | number)[]): string => {
    const said = language === 'zh' ? (chinese[text] ?? text) : text
    return with_.reduce<string>((s, w) => s.replace('{}', () => String(w)), said)
  }
