/** Decides which parts of the clipboard a paste uses. Text is left out only if it merely names the files. */
export function pastedParts(data: Pick<DataTransfer, 'files' | 'types' | 'getData'>): { text: boolean; files: File[] } {
  const files = [...data.files]
  if (files.length === 0) return { text: true, files }
  const text = data.getData('text/plain').trim()
  const namesFile = (line: string) => line.startsWith('file://') || files.some(({ name }) => line.split(/[/\\]/).at(-1) === name)
  if (!text || text.split(/[\r\n]+/).every(namesFile)) return { text: false, files }
  // Office programs add a picture of the copied text. A browser may add the address of a copied picture.
  const isDocument = data.types.includes('text/rtf') || (data.types.includes('text/html') && !/^https?:\S+$/.test(text))
  return { text: true, files: isDocument ? [] : files }
}
