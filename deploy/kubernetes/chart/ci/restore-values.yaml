region: fra
backup: {to: chat, claim: backups, restore: true, restoreArgs: [--homes=fra]}
