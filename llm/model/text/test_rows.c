#include "llm/model/text/test_rows.h"

#include <stdlib.h>
#include <string.h>

#include "core/hash.h"

bool test_rows_next(struct reader *r, struct test_row *row)
{
    struct document_piece piece;
    size_t begin = r->at, messages = 0;
    bool asked = false;
    *row = (struct test_row){0};
    for (size_t at = r->at; documents_next(r, &piece); at = r->at) {
        if (piece.kind == DOCUMENT_END && row->messages) return true;
        if (piece.kind != DOCUMENT_MESSAGE) {
            begin = r->at;
            messages = 0;
            asked = false;
            continue;
        }
        const bool answers = documents_has_role(&piece, "assistant");
        if (answers && asked) *row = (struct test_row){reader_over(r->data + begin, at - begin), messages, piece.text};
        asked |= !answers && !documents_has_role(&piece, "system");
        messages++;
    }
    return row->messages && !r->failed;
}

uint64_t test_rows_count(struct slice file)
{
    struct reader r;
    struct test_row row;
    uint64_t count = 0;
    if (documents_open(&r, file)) return 0;
    while (test_rows_next(&r, &row)) count++;
    return r.failed ? 0 : count;
}

// ---- labels ----

enum { LABEL_BYTES = 64, LABEL_WORDS = 4, LABELS_MOST = 1024, ROWS_A_LABEL = 4, ROWS_LOOKED_AT = 100000 };

static bool is_label(struct slice answer)
{
    size_t words = 1;
    for (size_t i = 0; i < answer.size; i++) words += test_rows_is_space(answer.data[i]);
    return answer.size > 0 && answer.size <= LABEL_BYTES && words <= LABEL_WORDS &&
           !strchr(".!?", answer.data[answer.size - 1]);
}

bool test_rows_have_labels(struct slice file)
{
    struct slice labels[LABELS_MOST];
    struct document_piece piece;
    struct test_row row;
    struct reader r;
    size_t rows = 0, count = 0, others = 0;
    if (documents_open(&r, file)) return false;
    for (struct reader texts = r; documents_next(&texts, &piece);)
        if (piece.kind == DOCUMENT_TEXT) return false;  // the search may be wanted for those
    for (; rows < ROWS_LOOKED_AT && test_rows_next(&r, &row); rows++) {
        const struct slice a = row.answer;
        size_t i = 0;
        if (!is_label(a)) {
            others++;
            continue;
        }
        while (i < count && (labels[i].size != a.size || memcmp(labels[i].data, a.data, a.size) != 0)) i++;
        if (i == LABELS_MOST) return false;
        if (i == count) labels[count++] = a;
    }
    return count > 1 && rows >= ROWS_A_LABEL * count && others <= rows / 10;
}

// ---- rows that are in the data ----

struct prompt_key {
    struct core_hash hash;  // first
    uint64_t rows;          // with this prompt, until it is found
};

// The hash of a conversation with one more message.
static struct core_hash hash_with(struct core_hash before, const struct document_piece *message)
{
    struct hash_state state;
    if (documents_has_role(message, "system")) return before;
    hash_begin(&state);
    hash_add(&state, before.bytes, sizeof before.bytes);
    for (size_t at = 0, end = 0; at < message->text.size; at = ++end) {
        while (end < message->text.size && !test_rows_is_space(message->text.data[end])) end++;
        hash_add(&state, message->text.data + at, end - at);
    }
    return hash_end(&state);
}

static int by_hash(const void *a, const void *b)
{
    return hash_compare(a, b);
}

// Sorted, each once. Returns their number.
static size_t list_prompts(struct slice file, struct prompt_key *keys, size_t count)
{
    struct reader r;
    struct test_row row;
    struct document_piece message;
    size_t distinct = 0;
    if (documents_open(&r, file)) return 0;
    for (size_t i = 0; i < count && test_rows_next(&r, &row); i++)
        while (documents_next(&row.prompt, &message)) keys[i].hash = hash_with(keys[i].hash, &message);
    qsort(keys, count, sizeof *keys, by_hash);
    for (size_t i = 0; i < count; i++) {
        if (!distinct || !hash_equal(&keys[i].hash, &keys[distinct - 1].hash)) keys[distinct++].hash = keys[i].hash;
        keys[distinct - 1].rows++;
    }
    return distinct;
}

enum core_err test_rows_count_in(struct slice file, struct slice data, uint64_t *count)
{
    const size_t rows = test_rows_count(file);
    struct reader r;
    struct document_piece piece;
    struct core_hash prompt = {{0}};
    *count = 0;
    if (!rows || documents_open(&r, data)) return CORE_ERR_OK;
    struct prompt_key *keys = calloc(rows, sizeof *keys);
    if (!keys) return CORE_ERR_NO_MEMORY;
    const size_t distinct = list_prompts(file, keys, rows);
    while (documents_next(&r, &piece)) {
        struct prompt_key *key =
            documents_has_role(&piece, "assistant") ? bsearch(&prompt, keys, distinct, sizeof *keys, by_hash) : NULL;
        if (key) {
            *count += key->rows;
            key->rows = 0;
        }
        prompt = piece.kind == DOCUMENT_MESSAGE ? hash_with(prompt, &piece) : (struct core_hash){{0}};
    }
    free(keys);
    return CORE_ERR_OK;
}
