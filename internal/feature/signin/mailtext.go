package signin

import (
	"crypto/rand"
	"fmt"

	"github.com/starling-im/starling/internal/feature/email"
)

// These mails have no text from a request, so nobody can use the forms to send words of their own.

// bilingual is a text in English and in Chinese.
type bilingual struct{ english, chinese string }

func (t bilingual) in(language string, args ...any) string {
	if language == "zh" {
		return fmt.Sprintf(t.chinese, args...)
	}
	return fmt.Sprintf(t.english, args...)
}

type mailTemplate struct{ subject, text bilingual }

func (t mailTemplate) to(address, language string, args ...any) email.Message {
	return email.Message{To: address, Subject: t.subject.in(language), Text: t.text.in(language, args...), ID: rand.Text()}
}

var (
	signInMail = mailTemplate{
		bilingual{"Your sign-in code", "你的登录验证码"},
		bilingual{
			"Your code to sign in at %s is:\n\n    %s\n\n" +
				"Enter it within 15 minutes, in the browser in which you asked for it. Tell it to nobody.\n" +
				"If you did not ask, you can ignore this email.\n",
			"你用于登录 %s 的验证码是：\n\n    %s\n\n" +
				"请在 15 分钟内，在请求验证码的浏览器中输入。请勿告诉他人。\n如果不是你本人请求，可以忽略此邮件。\n",
		},
	}
	addressMail = mailTemplate{
		bilingual{"Confirm your email address", "确认你的邮箱地址"},
		bilingual{
			"Your code to add this address to your account at %s is:\n\n    %s\n\n" +
				"Enter it within 15 minutes. Tell it to nobody.\nIf you did not ask, you can ignore this email.\n",
			"将此地址添加到你在 %s 的账号所需的验证码是：\n\n    %s\n\n" +
				"请在 15 分钟内输入。请勿告诉他人。\n如果不是你本人请求，可以忽略此邮件。\n",
		},
	}
	removalMail = mailTemplate{
		bilingual{"Your email address was changed or removed", "你的邮箱地址已被更换或移除"},
		bilingual{
			"This is no longer the address of your account at %s\n\n" +
				"If you did not change that, sign out the devices that you do not know, replace your recovery code, " +
				"and tell an administrator.\n",
			"此地址已不再是你在 %s 的账号的邮箱。\n\n如果不是你本人操作，请退出陌生设备、更换恢复码，并告知管理员。\n",
		},
	}
	longCodeNote = bilingual{
		"\nMany codes were asked for, so we send no more for up to 4 hours. Keep this email. " +
			"Until then, this long code works once in place of a short one, in any browser:\n\n    %s\n",
		"\n由于请求次数过多，我们最多 4 小时内不再发送验证码。请保留此邮件。" +
			"在此期间，可以在任意浏览器中用下面的长验证码代替短验证码，仅限一次：\n\n    %s\n",
	}
)

func codeMail(m codeRequest, language, chatURL, code string) email.Message {
	if m.id == forAddress {
		return addressMail.to(m.address, language, chatURL, code)
	}
	return signInMail.to(m.address, language, chatURL, code)
}
