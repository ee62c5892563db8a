#include "llm/search/word_index.h"

#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "llm/search/languages.h"

enum {
    QUESTION_WORDS = 256,  // of a question; further ones are left out
    PART_LEAST = 5,        // bytes of a word within another one
    KEY_LEAST = 3,         // bytes of a number that identifies a passage
    SAMPLES = 1000,        // passages that show the usual language, evenly spread
    TITLE_WORD = 4,        // function words that weigh as much as another word of a title
    UNSPACED = 6,          // characters and pairs that make about one word
    // In thousandths. BM25's k1, and its b for each field:
    SATURATION = 900,
    TITLE_LENGTH = 700,
    TEXT_LENGTH = 400,
    // Weights of a word:
    IN_TITLE = 1700,
    IN_NAME = 1500,
    IN_TEXT = 1000,
    IN_COLUMNS = 1000,
    IN_ANSWER = 700,
    OTHER_ENDING = 850,
    PART = 600,
    IN_PIECE_BEFORE = 350,  // of the same paragraph, which often names the subject
    FUNCTION_WORD = 250,
};

enum field { FIELD_TITLE, FIELD_TEXT, FIELD_COLUMNS, FIELD_NAME };

struct term {
    uint32_t text;  // place in `texts`
    uint32_t size;
    uint32_t first, count;  // postings
    uint32_t last;          // while building: its newest posting + 1
};

// A term's occurrences in one passage.
struct posting {
    uint32_t passage : 20;
    uint32_t title : 2, text : 4, columns : 1, name : 1;  // counts, up to the largest that fits
    uint32_t ending : 4;                                  // ending_of the word; 0: there are several
};
_Static_assert(PASSAGES_MAX <= 1 << 20, "a posting has the passage's number");

struct indexed {
    uint16_t text, title;  // words, without function words
    uint16_t weight;       // title_weight of the title's words
    bool answer : 1, cells : 1, continues : 1;
    bool follows : 1;  // the passage before it is a piece of the same paragraph
};

struct word_index {
    uint64_t seed;
    struct unicode *unicode;
    struct function_words function_words;
    unsigned language;   // of most passages
    uint32_t languages;  // of all, a bit for each
    char *texts;         // all terms, a line each
    size_t text_size, text_capacity;
    struct term *terms;
    uint32_t term_count, term_capacity;
    uint32_t *slots, slot_count;  // hash table: number of a term + 1
    struct posting *postings;
    struct indexed *passages;  // and a zeroed one behind them
    uint32_t count, titles;    // passages, and those with a title
    uint64_t text_words, title_words;
};

// Tells words with one stem apart, such as Andrea and Andreas: 1 to 15.
static uint32_t ending_of(const struct word *word)
{
    return 1 + (word->folded.size + 4u * (uint8_t)word->folded.text[word->folded.size - 1]) % 15;
}

// A section's number is no part of its question.
static uint32_t title_weight(const struct word *word, bool function)
{
    return word->digits && word->folded.size < KEY_LEAST ? 0 : function ? 1 : TITLE_WORD;
}

static bool is_function_word(const struct word_index *w, const struct word *word, unsigned language)
{
    return function_words_find(&w->function_words, word)->languages >> language_of_word(word, language) & 1;
}

static uint32_t hash_of(const struct word_index *w, const char *text, size_t size)
{
    uint64_t h = w->seed;  // FNV-1a; the comparison decides
    for (size_t i = 0; i < size; i++) h = (h ^ (uint8_t)text[i]) * 0x100000001b3;
    return (uint32_t)(h ^ h >> 32);
}

// The slot of a term, or the free one where it belongs.
static uint32_t *slot_of(const struct word_index *w, const char *text, size_t size)
{
    for (uint32_t i = hash_of(w, text, size);; i++) {
        uint32_t *slot = &w->slots[i & (w->slot_count - 1)];
        if (!*slot) return slot;
        const struct term *t = &w->terms[*slot - 1];
        if (t->size == size && memcmp(w->texts + t->text, text, size) == 0) return slot;
    }
}

// ---- building ----

static bool grow_slots(struct word_index *w)
{
    if (w->slot_count > 2 * w->term_count) return true;
    const uint32_t count = w->slot_count ? 2 * w->slot_count : 1024;
    uint32_t *slots = calloc(count, sizeof *slots);
    if (!slots) return false;
    free(w->slots);
    w->slots = slots;
    w->slot_count = count;
    for (uint32_t i = 0; i < w->term_count; i++) *slot_of(w, w->texts + w->terms[i].text, w->terms[i].size) = i + 1;
    return true;
}

static bool reserve(void **items, size_t needed, size_t *capacity, size_t size)
{
    if (needed <= *capacity) return true;
    const size_t wanted = needed + needed / 2 + 1024;
    void *grown = realloc(*items, wanted * size);
    if (!grown) return false;
    *items = grown;
    *capacity = wanted;
    return true;
}

// NULL: no memory.
static struct term *term_add(struct word_index *w, const char *text, size_t size)
{
    if (!grow_slots(w)) return NULL;
    uint32_t *slot = slot_of(w, text, size);
    if (*slot) return &w->terms[*slot - 1];
    size_t capacity = w->term_capacity;
    if (!reserve((void **)&w->terms, w->term_count + 1, &capacity, sizeof *w->terms)) return NULL;
    w->term_capacity = (uint32_t)capacity;
    if (!reserve((void **)&w->texts, w->text_size + size + 1, &w->text_capacity, 1)) return NULL;
    struct term *t = &w->terms[w->term_count++];
    *t = (struct term){.text = (uint32_t)w->text_size, .size = (uint32_t)size};
    memcpy(w->texts + w->text_size, text, size);
    w->texts[w->text_size + size] = '\n';
    w->text_size += size + 1;
    *slot = w->term_count;
    return t;
}

struct building {
    struct {
        uint32_t term;
        struct posting posting;
    } * items;
    size_t count, capacity;
    struct stemmers stemmers;
    uint32_t passage;   // the present one ..
    unsigned language;  // .. and its language
};

// The stem's posting for the present passage. NULL: no memory.
static struct posting *posting_add(struct word_index *w, struct building *b, const struct word_form *stem,
                                   uint32_t ending)
{
    struct term *t = term_add(w, stem->text, stem->size);
    if (!t) return NULL;
    if (!t->last || b->items[t->last - 1].posting.passage != b->passage) {
        if (!reserve((void **)&b->items, b->count + 1, &b->capacity, sizeof *b->items)) return NULL;
        b->items[b->count].term = (uint32_t)(t - w->terms);
        b->items[b->count++].posting = (struct posting){.passage = b->passage, .ending = ending};
        t->last = (uint32_t)b->count;
        t->count++;
    }
    struct posting *p = &b->items[t->last - 1].posting;
    if (p->ending != ending) p->ending = 0;
    return p;
}

static void add_to(uint16_t *sum, uint32_t more)
{
    if (*sum + more <= UINT16_MAX) *sum += more;
}

static bool add_words(struct word_index *w, struct building *b, struct slice text, enum field field)
{
    struct word_reader r = {.unicode = w->unicode, .text = text};
    struct indexed *passage = &w->passages[b->passage];
    for (struct word word; word_next(&r, &word);) {
        struct word_form stems[STEMS_MAX];
        const unsigned language = language_of_word(&word, b->language);
        const unsigned count = stemmers_stem(&b->stemmers, w->unicode, language, &word, stems);
        const bool function = is_function_word(w, &word, language);
        bool new_in_title = false;
        for (unsigned i = 0; i < count; i++) {
            struct posting *p = posting_add(w, b, &stems[i], ending_of(&word));
            if (!p) return false;
            new_in_title |= field == FIELD_TITLE && !p->title;
            p->title += field == FIELD_TITLE && p->title < 3;
            p->text += field == FIELD_TEXT && p->text < 15;
            p->columns |= field == FIELD_COLUMNS;
            p->name |= field == FIELD_NAME;
        }
        w->languages |= 1u << language;
        add_to(&passage->text, field == FIELD_TEXT && !function);
        add_to(&passage->title, field == FIELD_TITLE && !function);
        add_to(&passage->weight, new_in_title ? title_weight(&word, function) : 0);
    }
    return true;
}

static bool add_passage(struct word_index *w, struct building *b, const struct passage *p, struct slice name)
{
    struct indexed *made = &w->passages[b->passage];
    const struct slice texts[] = {p->question.size ? p->question : p->heading, p->text};
    *made = (struct indexed){.answer = p->question.size > 0, .cells = p->cells, .continues = p->continues};
    if (p->continues) {
        const uint8_t *gap = p[-1].text.data + p[-1].text.size;
        made->follows = p->text.data - gap < 2;
    }
    b->language = language_of_texts(&w->function_words, w->unicode, texts, 2, w->language, 2);
    const bool good = add_words(w, b, texts[0], FIELD_TITLE) && add_words(w, b, texts[1], FIELD_TEXT) &&
                      add_words(w, b, p->header, FIELD_COLUMNS) && add_words(w, b, name, FIELD_NAME);
    w->titles += made->title > 0;
    w->title_words += made->title;
    w->text_words += made->text;
    return good && !b->stemmers.failed;
}

static unsigned usual_language(const struct word_index *w, const struct passages *p)
{
    struct slice texts[2 * SAMPLES];
    size_t count = 0;
    for (uint32_t i = 0; i < p->count; i += p->count / SAMPLES + 1) {
        texts[count++] = p->items[i].question;
        texts[count++] = p->items[i].text;
    }
    return language_of_texts(&w->function_words, w->unicode, texts, count, LANGUAGE_USUAL, 1);
}

// Sorts the postings by term; those of a term stay in the order of passages.
static bool sort(struct word_index *w, const struct building *b)
{
    uint32_t at = 0;
    w->postings = malloc((b->count + 1) * sizeof *w->postings);
    if (!w->postings) return false;
    for (uint32_t i = 0; i < w->term_count; i++) {
        w->terms[i].first = at;
        at += w->terms[i].count;
        w->terms[i].count = 0;
    }
    for (size_t i = 0; i < b->count; i++) {
        struct term *t = &w->terms[b->items[i].term];
        w->postings[t->first + t->count++] = b->items[i].posting;
    }
    return true;
}

// Frees the room for more terms.
static void trim(struct word_index *w)
{
    struct term *terms = w->term_count ? realloc(w->terms, w->term_count * sizeof *terms) : NULL;
    char *texts = w->text_size ? realloc(w->texts, w->text_size) : NULL;
    if (terms) w->terms = terms;
    if (texts) w->texts = texts;
}

static bool build(struct word_index *w, const struct passages *p, const struct slice *names)
{
    struct building b = {0};
    w->unicode = unicode_new();
    w->passages = calloc(p->count + 1, sizeof *w->passages);
    w->count = p->count;
    if (!w->unicode || !w->passages || !grow_slots(w)) return false;
    function_words_fill(&w->function_words, w->unicode);
    w->language = usual_language(w, p);
    bool good = true;
    for (; good && b.passage < p->count; b.passage++) {
        const struct passage *at = &p->items[b.passage];
        good = add_passage(w, &b, at, names ? names[at->source] : (struct slice){0});
    }
    good = good && sort(w, &b);
    stemmers_close(&b.stemmers);
    free(b.items);
    trim(w);
    return good;
}

enum core_err word_index_open(struct word_index **out, const struct passages *p, const struct slice *names,
                              uint64_t seed)
{
    check(p->count <= PASSAGES_MAX);
    struct word_index *w = *out = calloc(1, sizeof *w);
    if (w) w->seed = seed;
    if (w && build(w, p, names)) return CORE_ERR_OK;
    word_index_close(w);
    *out = NULL;
    return CORE_ERR_NO_MEMORY;
}

void word_index_close(struct word_index *w)
{
    if (!w) return;
    unicode_free(w->unicode);
    free(w->texts);
    free(w->terms);
    free(w->slots);
    free(w->postings);
    free(w->passages);
    free(w);
}

// ---- searching ----

// A passage's match with the question's words so far.
struct tally {
    uint64_t sum;
    uint16_t title;  // title_weight of the words that its title has
    bool found;      // it has a word that is no function word ..
    bool own;        // .. which its title and its file's name don't have
    struct {
        uint16_t value;  // in thousandths; 0: it doesn't have the word
        bool whole, spelled, title, name;
    } word;  // the present one
};

struct search {
    const struct word_index *index;
    struct tally *tallies;
    struct word_match *matches;
    uint32_t *touched, touched_count;  // passages that have the present word ..
    uint32_t whole_count;              // .. and how many of them not only as a part
    uint32_t ending;                   // of that word
    uint64_t rarities;                 // of all words so far ..
    uint64_t weight;                   // .. and the same with less for characters and pairs
    uint32_t title;                    // their title_weight
    struct stemmers stemmers;
    struct word_form seen[QUESTION_WORDS];
    uint32_t seen_count;
};

// BM25's divisor for a field of so many words, in thousandths.
static uint64_t length_of(uint64_t words, uint64_t all_words, uint64_t fields, uint64_t share)
{
    return 1000 - share + (all_words ? share * words * fields / all_words : 0);
}

// The weighted count of a term in a passage, in thousandths.
static uint64_t count_of(const struct word_index *w, struct posting p)
{
    const struct indexed *in = &w->passages[p.passage];
    const uint64_t title = (uint64_t)p.title * IN_TITLE, text = (uint64_t)p.text * (in->answer ? IN_ANSWER : IN_TEXT);
    return title * 1000 / length_of(in->title, w->title_words, w->titles, TITLE_LENGTH) +
           text * 1000 / length_of(in->text, w->text_words, w->count, TEXT_LENGTH) + (uint64_t)p.columns * IN_COLUMNS +
           (uint64_t)p.name * IN_NAME;
}

static void match_term(struct search *s, const struct term *t, bool whole)
{
    for (uint32_t i = t->first; i < t->first + t->count; i++) {
        const struct posting p = s->index->postings[i];
        struct tally *tally = &s->tallies[p.passage];
        const bool spelled = whole && (!p.ending || p.ending == s->ending);
        const uint64_t count = count_of(s->index, p) * (spelled ? 1000 : whole ? OTHER_ENDING : PART) / 1000;
        const uint16_t value = (uint16_t)(count * 999 / (count + SATURATION) + 1);
        if (!tally->word.value) s->touched[s->touched_count++] = p.passage;
        if (value > tally->word.value) tally->word.value = value;
        s->whole_count += whole && !tally->word.whole;
        tally->word.whole |= whole;
        tally->word.spelled |= spelled;
        tally->word.title |= whole && p.title;
        tally->word.name |= p.name;
    }
}

static const struct term *term_at(const struct word_index *w, size_t text)
{
    uint32_t low = 0, high = w->term_count;
    while (high - low > 1) {
        const uint32_t middle = low + (high - low) / 2;
        if (w->terms[middle].text <= text)
            low = middle;
        else
            high = middle;
    }
    return &w->terms[low];
}

static void match_stem(struct search *s, const struct word_form *stem, bool parts)
{
    const struct word_index *w = s->index;
    const size_t size = stem->size;
    const uint32_t exact = *slot_of(w, stem->text, size);
    if (exact) match_term(s, &w->terms[exact - 1], true);
    if (!parts || size < PART_LEAST || !w->term_count) return;
    const char *end = w->texts + w->text_size;
    for (const char *at = w->texts; at < end && (at = memmem(at, (size_t)(end - at), stem->text, size));) {
        const struct term *t = term_at(w, (size_t)(at - w->texts));
        if (t->size != size) match_term(s, t, false);
        at = w->texts + t->text + t->size;
    }
    for (size_t from = 0; from + PART_LEAST <= size; from++)
        for (size_t part = PART_LEAST; from + part <= size; part++) {
            const uint32_t found = part < size ? *slot_of(w, stem->text + from, part) : 0;
            if (found) match_term(s, &w->terms[found - 1], false);
        }
}

// Finds the word's stems by each language of the passages, since a short question doesn't show its own.
static void match_word(struct search *s, const struct word *word, bool function)
{
    const struct word_index *w = s->index;
    uint32_t tried = 0;
    s->ending = ending_of(word);
    for (unsigned i = 0; i < LANGUAGES; i++) {
        struct word_form stems[STEMS_MAX];
        const unsigned language = language_of_word(word, i);
        if (!((w->languages & ~tried) >> language & 1)) continue;
        tried |= 1u << language;
        const unsigned count = stemmers_stem(&s->stemmers, w->unicode, language, word, stems);
        for (unsigned k = 0; k < count; k++) match_stem(s, &stems[k], !function && !word->digits);
    }
}

// log2(a / b) in 256ths, for a >= b.
static uint64_t log_ratio(uint64_t a, uint64_t b)
{
    uint64_t x = (a << 32) / b, result = 0;
    while (x >= 2ull << 32) {
        x >>= 1;
        result += 256;
    }
    for (uint64_t bit = 128; bit; bit >>= 1) {
        x = (x >> 1) * (x >> 1) >> 30;
        if (x < 2ull << 32) continue;
        x >>= 1;
        result += bit;
    }
    return result;
}

// Of a word that so many passages have, in thousandths of 256ths.
static uint64_t rarity_of(const struct word_index *w, uint64_t count, bool function)
{
    return log_ratio(2 * (uint64_t)w->count + 2, 2 * count + 1) * (function ? FUNCTION_WORD : 1000) + 1;
}

// Adds the present word to the passages that have it. Longer words that contain it don't make it less rare.
static void count_word(struct search *s, const struct word *word, bool function)
{
    const struct word_index *w = s->index;
    const uint64_t as_part = rarity_of(w, s->touched_count, function);
    const uint64_t rarity = s->whole_count ? rarity_of(w, s->whole_count, function) : as_part;
    const bool unique = !function && s->whole_count == 1 && word->folded.size >= KEY_LEAST;
    s->rarities += rarity;
    s->weight += word->unspaced ? rarity / UNSPACED : rarity;
    s->title += title_weight(word, function);
    for (uint32_t i = 0; i < s->touched_count && !function; i++) {
        struct tally *t = &s->tallies[s->touched[i]];
        if (w->passages[s->touched[i] + 1].follows && !t[1].word.value)
            t[1].sum += (t->word.whole ? rarity : as_part) * t->word.value * IN_PIECE_BEFORE / 1000;
    }
    for (uint32_t i = 0; i < s->touched_count; i++) {
        const uint32_t passage = s->touched[i];
        struct tally *t = &s->tallies[passage];
        t->sum += (t->word.whole ? rarity : as_part) * t->word.value;
        t->title += t->word.title ? title_weight(word, function) : 0;
        t->found |= !function;
        t->own |= !function && !t->word.title && !t->word.name;
        s->matches[passage].key |= unique && t->word.spelled && (word->digits || w->passages[passage].cells);
        s->matches[passage].named |= !function && t->word.name;
        memset(&t->word, 0, sizeof t->word);
    }
    s->touched_count = s->whole_count = 0;
}

static bool is_repeated(struct search *s, const struct word *word, unsigned language)
{
    struct word_form stems[STEMS_MAX];
    stemmers_stem(&s->stemmers, s->index->unicode, language_of_word(word, language), word, stems);
    for (uint32_t i = 0; i < s->seen_count; i++)
        if (strcmp(s->seen[i].text, stems[0].text) == 0) return true;
    s->seen[s->seen_count++] = stems[0];
    return false;
}

// A section's later piece that only shares its heading with the question is no better than its beginning.
static void write_matches(const struct search *s)
{
    uint16_t beginning = 0;
    for (uint32_t i = 0; i < s->index->count; i++) {
        const struct tally *t = &s->tallies[i];
        const struct indexed *in = &s->index->passages[i];
        struct word_match *m = &s->matches[i];
        if (t->found) {
            const uint32_t longer = in->weight > s->title ? in->weight : s->title;
            m->score = (uint16_t)(t->sum / s->rarities);
            m->title = (uint16_t)(longer ? (uint32_t)t->title * WORD_SCORE / longer : 0);
        }
        if (!in->continues) beginning = m->score;
        if (!t->own && m->score > beginning) m->score = beginning;
    }
}

enum core_err word_index_search(const struct word_index *w, struct slice question, struct word_match *matches,
                                struct word_question *about)
{
    struct search s = {.index = w,
                       .tallies = calloc(w->count + 1, sizeof *s.tallies),
                       .matches = memset(matches, 0, w->count * sizeof *matches),
                       .touched = malloc((w->count + 1) * sizeof *s.touched)};
    struct word_reader r = {.unicode = w->unicode, .text = question};
    const unsigned language = language_of_texts(&w->function_words, w->unicode, &question, 1, w->language, 1);
    bool good = s.tallies && s.touched;
    *about = (struct word_question){0};
    for (struct word word; good && s.seen_count < QUESTION_WORDS && word_next(&r, &word);) {
        if (is_repeated(&s, &word, language)) continue;
        const bool function = is_function_word(w, &word, language);
        about->personal |= function_words_find(&w->function_words, &word)->personal >> language & 1;
        match_word(&s, &word, function);
        if (word.unspaced < 2 || s.touched_count) count_word(&s, &word, function);
    }
    good = good && !s.stemmers.failed;
    if (good) write_matches(&s);
    if (w->count) about->weight = (uint32_t)(s.weight * 1000 / rarity_of(w, 1, false));
    stemmers_close(&s.stemmers);
    free(s.tallies);
    free(s.touched);
    return good ? CORE_ERR_OK : CORE_ERR_NO_MEMORY;
}
