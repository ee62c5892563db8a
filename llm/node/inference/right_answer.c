#include "llm/node/inference/right_answer.h"

#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "core/bytes.h"
#include "llm/model/text/test_rows.h"

enum {
    WORDS_MAX = 160,
    CARRIES = 4,  // letters of a word that carries meaning; shorter ones are "the", "und", "est" ..
    STEM = 5,     // letters by which longer words are compared: Tuesday and Tuesdays
};

struct word {
    char text[32];  // in lower case
    size_t size, letters;
    bool number, name;
};

struct words {
    struct word items[WORDS_MAX];
    size_t count;
};

static bool is_part(uint8_t c)
{
    return c >= 0x80 || (c >= '0' && c <= '9') || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z');
}

static bool is_digit(char c)
{
    return c >= '0' && c <= '9';
}

// Lower case of ASCII, and of Latin-1's letters in UTF-8 (0xc3 0x80 to 0x9e).
static char lower(const char *text, size_t i)
{
    const uint8_t c = (uint8_t)text[i], before = i ? (uint8_t)text[i - 1] : 0;
    if (c >= 'A' && c <= 'Z') return (char)(c + 'a' - 'A');
    return before == 0xc3 && c >= 0x80 && c <= 0x9e && c != 0x97 ? (char)(c + 0x20) : (char)c;
}

static void split(struct words *w, const char *text)
{
    const size_t size = strlen(text);
    bool first = true;  // of its sentence
    w->count = 0;
    for (size_t at = 0; at < size && w->count < WORDS_MAX;) {
        if (!is_part((uint8_t)text[at])) {
            first |= strchr(".!?:\n", text[at]) != NULL;
            at++;
            continue;
        }
        struct word *word = &w->items[w->count++];
        *word = (struct word){.number = is_digit(text[at]), .name = !first && text[at] >= 'A' && text[at] <= 'Z'};
        const bool number = word->number;
        for (; at < size && is_part((uint8_t)text[at]) && is_digit(text[at]) == number; at++) {
            if (word->size < sizeof word->text) word->text[word->size++] = lower(text, at);
            word->letters += ((uint8_t)text[at] & 0xc0) != 0x80;
        }
        first = false;
    }
}

// Words are the same if their first letters are; short words and numbers must be equal.
static bool same(const struct word *a, const struct word *b)
{
    if (a->number || b->number || a->letters <= STEM || b->letters <= STEM) {
        const size_t size = a->size < b->size ? a->size : b->size;
        const bool plural = a->letters >= CARRIES && b->letters >= CARRIES && a->size + b->size <= 2 * size + 2;
        return !a->number == !b->number && memcmp(a->text, b->text, size) == 0 &&
               (a->size == b->size || (plural && !a->number));
    }
    return memcmp(a->text, b->text, STEM) == 0;
}

static bool has(const struct words *w, const struct word *word)
{
    for (size_t i = 0; i < w->count; i++)
        if (same(&w->items[i], word)) return true;
    return false;
}

static bool denies(const struct words *w)
{
    static const char list[] = " no not never nobody nothing none cannot without nein nicht nie niemand nichts kein "
                               "keine keinen keiner keinem ohne non pas jamais personne rien aucun aucune sans "
                               "nunca nadie nada ningún sin mai nessuno niente senza não ninguém sem niet geen nooit ";
    for (size_t i = 0; i < w->count; i++) {
        char word[sizeof w->items[i].text + 3];
        const struct word *x = &w->items[i];
        word[0] = ' ';
        memcpy(word + 1, x->text, x->size);
        memcpy(word + 1 + x->size, " ", 2);
        const bool contracted = i > 0 && x->size == 1 && x->text[0] == 't' && w->items[i - 1].size &&
                                w->items[i - 1].text[w->items[i - 1].size - 1] == 'n';  // don't, can't, isn't
        if (contracted || strstr(list, word)) return true;
    }
    return false;
}

static bool numbers_agree(const struct words *question, const struct words *expected, const struct words *answer)
{
    const struct word *first = NULL;
    for (size_t i = 0; i < expected->count && !first; i++)
        if (expected->items[i].number && !has(question, &expected->items[i])) first = &expected->items[i];
    if (first && !has(answer, first)) return false;
    for (size_t i = 0; i < answer->count; i++) {
        const struct word *x = &answer->items[i];
        if (x->number && !has(expected, x) && !has(question, x)) return false;
    }
    return true;
}

static bool carries(const struct word *x)
{
    return x->number || x->name || x->letters >= CARRIES;
}

// One word whose parts are joined by '_', or by '-' in lower case. Labels share their parts, so those say nothing.
static bool is_label(const char *text)
{
    static const char space[] = " \t\r\n";
    text += strspn(text, space);
    const size_t size = strcspn(text, space);
    if (text[size + strspn(text + size, space)]) return false;
    return memchr(text, '_', size) || (memchr(text, '-', size) && strspn(text, "abcdefghijklmnopqrstuvwxyz-") == size);
}

static bool equal_but_space(const char *a, const char *b)
{
    for (;; a++, b++) {
        while (test_rows_is_space((uint8_t)*a)) a++;
        while (test_rows_is_space((uint8_t)*b)) b++;
        if (*a != *b || !*a) return *a == *b;
    }
}

bool right_answer(const char *question, const char *expected, const char *answer)
{
    struct words q, e, a;
    if (is_label(expected)) return equal_but_space(expected, answer);
    split(&q, question);
    split(&e, expected);
    split(&a, answer);
    if (!a.count || !numbers_agree(&q, &e, &a) || denies(&e) != denies(&a)) return false;
    size_t wanted = 0, found = 0, names = 0, named = 0, said = 0, new = 0, new_names = 0;
    for (size_t i = 0; i < e.count; i++) {
        const struct word *x = &e.items[i];
        const bool there = has(&a, x);
        said += there;
        if (has(&q, x) || !carries(x)) continue;
        wanted++;
        found += there;
        names += x->name;
        named += x->name && there;
    }
    for (size_t i = 0; i < a.count; i++) {
        const struct word *x = &a.items[i];
        if (has(&e, x) || has(&q, x) || !carries(x)) continue;
        new ++;
        new_names += x->name;
    }
    if (names > named && (!named || new_names)) return false;
    if (!wanted) return 2 * said >= e.count;
    // An answer that says a part of the expected one and nothing else is short; one with other words must say more.
    return found && (new ? 2 * found >= wanted && ((names && named == names) || found == wanted || found > new)
                         : 3 * found >= wanted);
}

bool right_answer_has(const char *words, const char *answer)
{
    struct words said;
    split(&said, answer);
    for (const char *at = words; *at;) {
        char one[128];
        struct words wanted;
        const size_t size = strcspn(at, "|");
        const size_t fits = size < sizeof one ? size : sizeof one - 1;
        memcpy(one, at, fits);
        one[fits] = 0;
        split(&wanted, one);
        for (size_t i = 0; wanted.count && i + wanted.count <= said.count; i++) {
            size_t k = 0;
            while (k < wanted.count && said.items[i + k].size == wanted.items[k].size &&
                   memcmp(said.items[i + k].text, wanted.items[k].text, wanted.items[k].size) == 0)
                k++;
            if (k == wanted.count) return true;
        }
        at += size + (at[size] == '|');
    }
    return false;
}
