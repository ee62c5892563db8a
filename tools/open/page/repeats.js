// Endless repetition in a text: small models fall into it. Pure.
//
// A text repeats itself if its last words are the same passage over and over: at least REPEATED words more than the
// passage itself, and at least four times. Numbers of lists don't count. Refrains are shorter, and program text may
// repeat itself much longer: tables of zeros, closing brackets.
const REPEATED = 24, REPEATED_CODE = 400, PASSAGE_WORDS = 120;

// Words with their places; of scripts without spaces, letters.
function wordsOf(text) {
  const letters = "\\p{Script=Han}\\p{Script=Hiragana}\\p{Script=Katakana}\\p{Script=Thai}\\p{Script=Lao}\\p{Script=Khmer}\\p{Script=Myanmar}";
  return [...text.matchAll(new RegExp(`[${letters}]|[^\\s${letters}]+`, "gu"))].map((m) => {
    const first = m.index === 0 || /\n[ \t]*$/.test(text.slice(Math.max(0, m.index - 40), m.index));
    return { at: m.index, text: first && /^(\d+[.)]|[-*+•])$/.test(m[0]) ? "#" : m[0], first };
  });
}

// Number of words at the end that equal those `length` before them.
function repeatedWords(words, length) {
  const last = words.length - 1, whole = (i) => words[i].text === words[i - length].text;
  let i = last;
  if (i - length >= 0 && words[i - length].text.startsWith(words[i].text)) i--;  // it is still being written
  while (i - length >= 0 && whole(i)) i--;
  return last - i;
}

// Where the text begins to repeat itself, behind the passage's first time; -1: it doesn't.
function repeatsFrom(text) {
  const inCode = (text.match(/^ {0,3}(```|~~~)/gm) || []).length % 2 === 1 || /(```|~~~)\s*$/.test(text), least = inCode ? REPEATED_CODE : REPEATED;
  const words = wordsOf(text.slice(-20000)), before = Math.max(0, text.length - 20000);
  for (let length = 1; length <= PASSAGE_WORDS && 4 * length <= words.length; length++) {
    const count = repeatedWords(words, length);
    if (count < Math.max(least, 3 * length)) continue;
    const first = words.length - count;  // the passage may begin in its middle: cut where a line or a sentence does
    for (let i = first; i < first + length; i++) if (words[i].first || /[.!?…:;。！？]["'”»)]*$/.test(words[i - 1].text)) return before + words[i].at;
    return before + words[first].at;
  }
  return -1;
}
