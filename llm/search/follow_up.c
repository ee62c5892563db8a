#include "llm/search/follow_up.h"

#include <stdlib.h>
#include <string.h>

enum { SHORT_WORDS = 2, SHORT_BYTES = 24 /* of languages without spaces */, LONG_BYTES = 80 };
enum { FRAGMENT_WORDS = 3, SUBJECT_PART = 5 };

// "And", "but" and "or" of languages in which they seldom begin other questions. Cyrillic ones in both cases.
static const char *const joins[] = {"aber", "and", "but",  "e",  "en", "et", "how about", "maar", "mais",
                                    "men",  "och", "oder", "og", "or", "ou", "pero",      "und",  "what about",
                                    "y",    "и",   "а",    "но", "И",  "А",  "Но"};

// French questions that begin like Dutch and Spanish ones with "and": "En quelle année ..", "Y a-t-il ..".
static const char *const apart[] = {"en qu", "y a-t"};

static bool begins_with(struct slice text, const char *lead)
{
    const size_t size = strlen(lead);
    for (size_t i = 0; i < size; i++) {
        const uint8_t c = i < text.size ? text.data[i] : 0;
        if ((c >= 'A' && c <= 'Z' ? c + 32 : c) != (uint8_t)lead[i]) return false;
    }
    return true;
}

static bool joins_on(struct slice text, const char *word)
{
    const size_t size = strlen(word);
    return text.size > size && strchr(" ,\n", text.data[size]) && begins_with(text, word);
}

static unsigned words_of(struct slice text)
{
    unsigned words = 0;
    for (size_t i = 0; i < text.size; i++) words += text.data[i] > '?' && (!i || text.data[i - 1] <= ' ');
    return words;
}

static struct slice from(struct slice text, size_t at)
{
    while (at < text.size && text.data[at] <= ' ') at++;
    return (struct slice){text.data + at, text.size - at};
}

// The size of the "and" with which a question begins; 0: it doesn't.
static size_t join_size(struct slice question)
{
    for (size_t i = 0; i < sizeof apart / sizeof *apart; i++)
        if (begins_with(question, apart[i])) return 0;
    for (size_t i = 0; i < sizeof joins / sizeof *joins && question.size <= LONG_BYTES; i++)
        if (joins_on(question, joins[i])) return strlen(joins[i]);
    return 0;
}

bool follow_up_is(struct slice question)
{
    question = from(question, 0);
    const unsigned words = words_of(question);
    if (!words) return false;
    return join_size(question) ||
           (words <= SHORT_WORDS && question.size <= SHORT_BYTES && memchr(question.data, '?', question.size));
}

bool follow_up_is_fragment(struct slice question)
{
    question = from(question, 0);
    const size_t size = join_size(question);
    return size && words_of(from(question, size)) <= FRAGMENT_WORDS;
}

// ---- the whole question ----

struct joining {
    const struct word_index *index;
    uint32_t count;
    struct word_match *before, *own;
    char *text;  // the questions so far
    size_t size;
    uint32_t repeated;
};

static enum core_err search(const struct joining *j, const void *text, size_t size, struct word_match *matches)
{
    struct word_question unused;
    return word_index_search(j->index, (struct slice){text, size}, matches, &unused);
}

// The best passage with a word of the follow-up; that of a fragment also has a part of the subject. UINT32_MAX: none.
static uint32_t best_for_both(const struct joining *j, uint32_t answered, bool fragment)
{
    uint32_t best = UINT32_MAX, most = 0;
    for (uint32_t i = 0; i < j->count; i++) {
        const uint32_t own = j->own[i].score, before = j->before[i].score, sum = (fragment ? own : 2 * own) + before;
        if (!own || sum <= most || (fragment && before * SUBJECT_PART < j->before[answered].score)) continue;
        best = i;
        most = sum;
    }
    return best;
}

// Removes the words that the first passage has and the second lacks.
static enum core_err drop_words(struct joining *j, uint32_t has, uint32_t lacks)
{
    size_t kept = 0;
    for (size_t at = 0, end; at < j->size; at = end) {
        for (end = at; end < j->size && j->text[end++] != ' ';) continue;
        const enum core_err err = search(j, j->text + at, end - at, j->own);
        if (err) return err;
        if (j->own[has].score && !j->own[lacks].score) continue;
        memmove(j->text + kept, j->text + at, end - at);
        kept += end - at;
    }
    j->size = kept;
    return CORE_ERR_OK;
}

static enum core_err add_question(struct joining *j, struct slice question)
{
    uint32_t answered = 0;
    enum core_err err = search(j, j->text, j->size, j->before);
    if (!err) err = search(j, question.data, question.size, j->own);
    if (err) return err;
    for (uint32_t i = 1; i < j->count; i++)
        if (j->before[i].score > j->before[answered].score) answered = i;
    const bool found = j->count && j->before[answered].score;
    const uint32_t both = found ? best_for_both(j, answered, follow_up_is_fragment(question)) : UINT32_MAX;
    j->repeated = found && !j->own[answered].score ? answered : UINT32_MAX;
    if (both != UINT32_MAX && (err = drop_words(j, answered, both))) return err;
    if (j->size && j->text[j->size - 1] != ' ') j->text[j->size++] = ' ';
    memcpy(j->text + j->size, question.data, question.size);
    j->text[j->size += question.size] = 0;
    return CORE_ERR_OK;
}

enum core_err follow_up_join(const struct word_index *w, uint32_t count, const char *before, const char *question,
                             struct follow_up *out)
{
    struct joining j = {.index = w,
                        .count = count,
                        .before = malloc((count + 1) * sizeof *j.before),
                        .own = malloc((count + 1) * sizeof *j.own),
                        .text = calloc(strlen(before) + strlen(question) + 2, 1)};
    enum core_err err = j.before && j.own && j.text ? CORE_ERR_OK : CORE_ERR_NO_MEMORY;
    for (size_t size; !err && *before; before += size + (before[size] != 0)) {
        size = strcspn(before, "\n");
        err = add_question(&j, (struct slice){(const uint8_t *)before, size});
    }
    if (!err) err = add_question(&j, (struct slice){(const uint8_t *)question, strlen(question)});
    *out = (struct follow_up){err ? NULL : j.text, j.repeated};
    if (err) free(j.text);
    free(j.before);
    free(j.own);
    return err;
}
