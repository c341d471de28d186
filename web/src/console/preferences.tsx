import { language, switchLanguage } from '../language'
import { nextTheme, theme } from '../theme'
import { Icon } from './ui/icon'
import { t } from './words'

const themes = { system: 'Automatic', light: 'Light', dark: 'Dark' } as const

export function Preferences() {
  const name = t(themes[theme.value])
  return (
    <div class="preferences">
      <button aria-label={t('Theme: {0}', name)} onClick={nextTheme}>
        <Icon of="theme" />
        {name}
      </button>
      <button lang={language === 'zh' ? 'en' : 'zh-Hans'} onClick={switchLanguage}>
        <Icon of="globe" />
        {language === 'zh' ? 'English' : '中文'}
      </button>
    </div>
  )
}
