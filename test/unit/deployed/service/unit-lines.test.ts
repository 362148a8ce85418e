import { expect, test } from 'vitest'

import { serviceLines } from '#deployed/service/unit-lines.ts'

const text = '[Service]\nUser=a\\\\\nEnvironment=A=1\\\n#note\nB=2 \\'

test.each([text, `\uFEFF${text}`, text.replaceAll('\n', '\r\n'), text.replaceAll('\n', '\r')])(
  'the drop-in %j is read as by systemd',
  (form) => {
    expect(serviceLines(form)).toEqual([
      { key: 'User', value: 'a\\\\' },
      { key: 'Environment', value: 'A=1 B=2' },
    ])
  },
)
