#include "llm/search/languages.h"

#include <libstemmer.h>
#include <stdlib.h>
#include <string.h>

#include "core/check.h"

// Where two languages have as many words in a text, the earlier one wins.
static const struct language {
    const char *stemmer;
    uint32_t first, last;  // its letters; 0: Latin ones
    const char *personal, *others;
} languages[LANGUAGES] = {
    {"english", 0, 0, "my our your",
     "i me us we you a about am an and any are as at be been but by can could did do does for from get had has have "
     "how if in is it "
     "its many may much of on or should so that the their there they this to was were what when where which who why "
     "will with would"},
    {"german", 0, 0, "euer eure mein meine meinem meinen meiner unser unsere",
     "du euch ich mich mir uns wir alle als am an auch auf aus bei beim bin bis da das dass dem den der des die ein "
     "eine einem einen einer eines er "
     "es für gibt hab habe haben hat hatte ihr im in ist ja kann können man mit muss nach oder sich sie sind so um und "
     "viel viele vom von wann war waren warum was welche welchem welchen welcher welches wenn wer werden wie wieviel "
     "wird wo wurde wurden zu zum zur"},
    {"french", 0, 0, "ma mes mon nos notre vos votre",
     "ai je me nous vous a au aux avec ce ces cet cette ci combien comment dans de des du elle en est et être fait "
     "faut il la le les leur "
     "ne on ou par pas peut peux pour puis quand que quel quelle quelles quels qui sa se ses si son sont sur un une y"},
    {"spanish", 0, 0, "mi mis nuestro",
     "me puedo yo a al como con cuál cuándo cuánto de del dónde el en es está fue hay la las lo los para por que quién "
     "se su un "
     "una y"},
    {"italian", 0, 0, "mia mio nostro",
     "io mi posso a al che chi come con da dei del della di dove e gli il in la le nel per quale quando quanto si sono "
     "un una"},
    {"portuguese", 0, 0, "meu minha nosso",
     "eu posso a ao as com como da das de do dos e em foi na no o onde os para por qual quando quanto que quem se um "
     "uma"},
    {"dutch", 0, 0, "jullie mijn onze",
     "ik je ons we wij aan bij dat de die een en er het hoe in is kan met naar op te van voor waar wanneer was wat wie "
     "wordt zijn"},
    {"swedish", 0, 0, "min mitt",
     "jag mig ni vi är att av de den det en ett finns för från har hur i kan med när och om på som till vad var vem"},
    {"danish", 0, 0, "min mit",
     "jeg mig vi af at de den der det en er et for fra har hvad hvem hvor hvordan hvornår i kan med og om på som til"},
    {"norwegian", 0, 0, "min mitt",
     "jeg meg vi av at de den der det en er et for fra har hva hvem hvor hvordan i kan med når og om på som til"},
    {"finnish", 0, 0, "minun",
     "minä voinko että ja jos kanssa kuinka kuka kun mikä milloin missä miten mitä mutta myös oli on onko ovat se tai"},
    {"hungarian", 0, 0, "", "a az egy és hogy hogyan hol is ki meg mennyi mi mikor vagy van volt"},
    {"romanian", 0, 0, "mea meu", "eu a al când care ce cine cu cum de din este fost în la o pe pentru să și un unde"},
    {"turkish", 0, 0, "benim", "ben bir bu da de hangi için ile kaç kim mi nasıl ne nedir nerede olan olarak ve veya"},
    {"russian", 0x400, 0x4ff, "мой моя наш",
     "вы мне мы я а был была было в где для и из к как какая какие какой когда кто ли на о от по с сколько у что это"},
    {"greek", 0x370, 0x3ff, "μου",
     "από για είναι η και με να ο οι ποια ποιο ποιος που στη στην στο τα την της τι το του"},
    {"armenian", 0x530, 0x58f, "", ""},
    {"arabic", 0x600, 0x6ff, "", "أين إلى التي الذي على عن في كم كيف ما متى من هل هو هي"},
    {"hindi", 0x900, 0x97f, "", "और कब का किस की के को कौन क्या था थी थे ने पर में से है हैं"},
    {"tamil", 0xb80, 0xbff, "", ""},
};

// ---- function words ----

static int by_text(const void *a, const void *b)
{
    return strcmp(a, b);  // a function word begins with its text
}

static void add_words(struct function_words *f, const struct unicode *u, const char *list, uint32_t bit, bool personal)
{
    struct word_reader r = {.unicode = u, .text = {(const uint8_t *)list, strlen(list)}};
    for (struct word word; word_next(&r, &word);) {
        check(f->count < FUNCTION_WORDS_MAX && word.folded.size < FUNCTION_WORD_SIZE);
        f->items[f->count] = (struct function_word){.languages = bit, .personal = personal ? bit : 0};
        memcpy(f->items[f->count++].text, word.folded.text, word.folded.size);
    }
}

void function_words_fill(struct function_words *f, const struct unicode *u)
{
    uint32_t last = 0;
    f->count = 0;
    for (unsigned i = 0; i < LANGUAGES; i++) {
        add_words(f, u, languages[i].personal, 1u << i, true);
        add_words(f, u, languages[i].others, 1u << i, false);
    }
    qsort(f->items, f->count, sizeof *f->items, by_text);
    for (uint32_t i = 1; i < f->count; i++) {
        if (by_text(&f->items[last], &f->items[i])) f->items[++last] = f->items[i];
        f->items[last].languages |= f->items[i].languages;
        f->items[last].personal |= f->items[i].personal;
    }
    f->count = last + 1;
}

const struct function_word *function_words_find(const struct function_words *f, const struct word *word)
{
    static const struct function_word none;
    const struct function_word *found = bsearch(word->folded.text, f->items, f->count, sizeof *f->items, by_text);
    return found ? found : &none;
}

unsigned language_of_texts(const struct function_words *f, const struct unicode *u, const struct slice *texts,
                           size_t count, unsigned usual, unsigned lead)
{
    uint64_t votes[LANGUAGES] = {0};
    unsigned best = 0;
    for (size_t i = 0; i < count; i++) {
        struct word_reader r = {.unicode = u, .text = texts[i]};
        for (struct word word; word_next(&r, &word);)
            for (uint32_t bits = function_words_find(f, &word)->languages; bits; bits &= bits - 1)
                votes[__builtin_ctz(bits)]++;
    }
    for (unsigned i = 1; i < LANGUAGES; i++)
        if (votes[i] > votes[best]) best = i;
    return votes[best] >= votes[usual] + lead ? best : usual;
}

unsigned language_of_word(const struct word *word, unsigned of_text)
{
    for (unsigned i = 0; i < LANGUAGES && word->first >= 0x80; i++)
        if (word->first >= languages[i].first && word->first <= languages[i].last) return i;
    return languages[of_text].first ? LANGUAGE_USUAL : of_text;
}

// ---- stems ----

static struct slice stem_of(struct stemmers *s, unsigned language, const struct word_form *form)
{
    struct sb_stemmer **stemmer = &s->opened[language];
    if (!*stemmer) *stemmer = sb_stemmer_new(languages[language].stemmer, "UTF_8");
    const sb_symbol *stem = *stemmer ? sb_stemmer_stem(*stemmer, (const sb_symbol *)form->text, (int)form->size) : NULL;
    const size_t size = stem ? (size_t)sb_stemmer_length(*stemmer) : 0;
    s->failed |= !stem;
    return size ? (struct slice){stem, size} : (struct slice){(const uint8_t *)form->text, form->size};
}

unsigned stemmers_stem(struct stemmers *s, const struct unicode *u, unsigned language, const struct word *word,
                       struct word_form out[STEMS_MAX])
{
    check(language < LANGUAGES);
    word_fold(u, stem_of(s, language, &word->lower), &out[0]);
    if (!out[0].size) out[0] = word->folded;
    if (!word->accents) return 1;
    word_fold(u, stem_of(s, language, &word->folded), &out[1]);
    return out[1].size && strcmp(out[0].text, out[1].text) != 0 ? 2 : 1;
}

void stemmers_close(struct stemmers *s)
{
    for (unsigned i = 0; i < LANGUAGES; i++) sb_stemmer_delete(s->opened[i]);
    *s = (struct stemmers){0};
}

// The library doesn't tell its release. Snowball 3 stems all of these words in another way.
bool stemmers_are_usual(void)
{
    static const char *const known[][3] = {{"english", "university", "univers"},
                                           {"german", "lehrerinnen", "lehrerinn"},
                                           {"french", "bijoux", "bijoux"},
                                           {"dutch", "lichamelijke", "licham"},
                                           {"italian", "divano", "div"}};
    bool usual = true;
    for (size_t i = 0; i < sizeof known / sizeof *known && usual; i++) {
        struct sb_stemmer *s = sb_stemmer_new(known[i][0], "UTF_8");
        const sb_symbol *stem = s ? sb_stemmer_stem(s, (const sb_symbol *)known[i][1], (int)strlen(known[i][1])) : NULL;
        usual = stem && strcmp((const char *)stem, known[i][2]) == 0;
        sb_stemmer_delete(s);
    }
    return usual;
}
