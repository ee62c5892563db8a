// Rows are tokenised in blocks. `shared` reads a block's common beginning; then each slot takes a row, and the next one
// when that is decided.
//
//   a slot   free --take--> reads the prompt --> samples; while the text fits, reads the draft's next tokens --> free
#include "llm/model/answer/exact_match.h"

#include <stdlib.h>
#include <string.h>

#include "llm/model/text/test_rows.h"

enum {
    SLOTS = 8,          // rows in a pass
    BLOCK = 256,        // rows whose tokens are in memory
    SPARE_TOKENS = 16,  // of white space, beyond one token for each byte of the expected answer
    PIECE_MOST = 1024,  // bytes of a token
    TOKEN_BYTES = 64,   // a text with more bytes for each token of the context isn't tokenised
};

struct row {
    struct chat_tokens prompt, draft;
    struct slice answer;
};

struct slot {
    struct answer *text;
    const struct row *row;  // NULL: free
    size_t matched;         // bytes of the answer that the model has spelled
    size_t drafted;         // tokens of the draft that are behind it ..
    size_t ahead;           // .. and bytes beyond those, without white space
};

struct exact_match {
    struct exact_match_model model;
    struct answer_reader *reader;
    struct answer *shared;
    uint32_t common;  // tokens that `shared` has read; its text has one more
    struct slot slots[SLOTS];
    struct row rows[BLOCK];
    size_t count;
    // ---- during exact_match_read ----
    bool (*go_on)(void *context);
    void *context;
    struct exact_match_counts *counts;
};

enum core_err exact_match_open(struct exact_match **out, struct hip_device *device,
                               const struct exact_match_model *model)
{
    struct exact_match *m = *out = calloc(1, sizeof *m);
    if (!m) return CORE_ERR_NO_MEMORY;
    m->model = *model;
    const uint32_t most = model->reader.config->context;
    if (m->model.reader.context > most) m->model.reader.context = most;
    enum core_err err = answer_reader_open(&m->reader, device, &m->model.reader);
    if (!err) err = answer_open(&m->shared, m->reader, model->adapter);
    for (size_t i = 0; i < SLOTS && !err; i++) err = answer_open(&m->slots[i].text, m->reader, model->adapter);
    if (err) {
        exact_match_close(m);
        *out = NULL;
    }
    return err;
}

void exact_match_close(struct exact_match *m)
{
    if (!m) return;
    for (size_t i = 0; i < SLOTS; i++) answer_close(m->slots[i].text);
    answer_close(m->shared);
    answer_reader_close(m->reader);
    free(m);
}

// ---- tokens of a row ----

static enum core_err append_text(const struct tokenizer *t, struct slice text, struct chat_tokens *out)
{
    uint32_t *tokens = NULL;
    size_t count = 0;
    enum core_err err = t ? tokenizer_encode(t, text, false, &tokens, &count) : CORE_ERR_OK;
    if (!err && count) err = chat_tokens_append(out, tokens, count, true);
    for (size_t i = 0; !t && !err && i < text.size; i++)
        err = chat_tokens_append(out, &(uint32_t){text.data[i]}, 1, true);
    free(tokens);
    return err;
}

static enum core_err encode_lines(const struct tokenizer *t, struct reader messages, struct chat_tokens *out)
{
    struct document_piece piece;
    const uint32_t begin = t ? tokenizer_begin(t) : TOKEN_NONE;
    uint8_t *text = malloc(messages.size);  // a message's record is longer than its line
    size_t size = 0;
    if (!text) return CORE_ERR_NO_MEMORY;
    while (documents_next(&messages, &piece)) {
        if (piece.text.size) memcpy(text + size, piece.text.data, piece.text.size);
        size += piece.text.size;
        if (!size || text[size - 1] != '\n') text[size++] = '\n';
    }
    enum core_err err = begin == TOKEN_NONE ? CORE_ERR_OK : chat_tokens_append(out, &begin, 1, true);
    if (!err) err = append_text(t, (struct slice){text, size}, out);
    free(text);
    return err;
}

static enum core_err encode_chat(const struct chat *chat, struct test_row from, struct chat_tokens *out)
{
    struct document_piece piece;
    struct chat_message *messages = calloc(from.messages, sizeof *messages);
    if (!messages) return CORE_ERR_NO_MEMORY;
    for (size_t i = 0; i < from.messages && documents_next(&from.prompt, &piece); i++)
        messages[i] = (struct chat_message){piece.role, piece.text};
    const enum core_err err = chat_encode_why(chat, messages, from.messages, CHAT_ANSWER_AT_ONCE, out, NULL);
    for (size_t i = 0; i < out->count; i++) out->tokens[i] &= ~DATA_ONLY_READ;
    free(messages);
    return err;
}

static void free_row(struct row *row)
{
    free(row->prompt.tokens);
    free(row->draft.tokens);
    *row = (struct row){0};
}

// Adds a row to the block, or counts it as unfit.
static enum core_err add_row(struct exact_match *m, const struct test_row *from)
{
    const struct exact_match_model *model = &m->model;
    const size_t context = model->reader.context;
    struct row *row = &m->rows[m->count];
    enum core_err err = from->prompt.size + from->answer.size > TOKEN_BYTES * context ? CORE_ERR_TOO_LARGE
                        : model->chat ? encode_chat(model->chat, *from, &row->prompt)
                                      : encode_lines(model->tokenizer, from->prompt, &row->prompt);
    if (!err) err = append_text(model->tokenizer, from->answer, &row->draft);
    const bool fits = !err && row->prompt.count && row->prompt.count + row->draft.count < context;
    row->answer = from->answer;
    if (!fits) free_row(row);
    m->count += fits;
    m->counts->rows++;
    m->counts->unfit += !fits;
    return err == CORE_ERR_NO_MEMORY ? err : CORE_ERR_OK;
}

// ---- the rule ----

enum verdict { VERDICT_OPEN, VERDICT_RIGHT, VERDICT_WRONG };

// A token's bytes, cut to PIECE_MOST; returns their full size.
static size_t spell(const struct tokenizer *t, uint32_t token, uint8_t piece[PIECE_MOST])
{
    piece[0] = (uint8_t)token;
    return t ? tokenizer_piece(t, token, piece, PIECE_MOST) : 1;
}

static size_t count_letters(const struct tokenizer *t, uint32_t token)
{
    uint8_t piece[PIECE_MOST];
    const size_t size = spell(t, token, piece);
    size_t letters = 0;
    for (size_t i = 0; i < size && i < PIECE_MOST; i++) letters += !test_rows_is_space(piece[i]);
    return letters;
}

static bool is_complete(struct slot *s)
{
    const struct slice answer = s->row->answer;
    while (s->matched < answer.size && test_rows_is_space(answer.data[s->matched])) s->matched++;
    return s->matched == answer.size;
}

static enum verdict judge(const struct exact_match_model *model, struct slot *s, uint32_t token)
{
    const struct tokenizer *t = model->tokenizer;
    uint8_t piece[PIECE_MOST];
    if (t && (token == tokenizer_end(t) || (model->chat && chat_stops(model->chat, token))))
        return is_complete(s) ? VERDICT_RIGHT : VERDICT_WRONG;
    if (t && (token >= tokenizer_count(t) || tokenizer_is_control(t, token))) return VERDICT_WRONG;
    const size_t size = spell(t, token, piece);
    if (size > PIECE_MOST) return VERDICT_WRONG;
    for (size_t i = 0; i < size; i++) {
        const bool complete = is_complete(s);
        if (complete && !model->chat && piece[i] == '\n') return VERDICT_RIGHT;
        if (test_rows_is_space(piece[i])) continue;
        if (complete || piece[i] != s->row->answer.data[s->matched++]) return VERDICT_WRONG;
    }
    const size_t written = answer_length(s->text) - s->row->prompt.count;
    return written > s->row->answer.size + SPARE_TOKENS ? VERDICT_WRONG : VERDICT_OPEN;
}

// The model may spell the text with other tokens than the draft, which then goes on behind that place.
static void follow_draft(const struct tokenizer *t, struct slot *s, uint32_t token)
{
    const struct chat_tokens *draft = &s->row->draft;
    if (!s->ahead && s->drafted < draft->count && draft->tokens[s->drafted] == token) {
        s->drafted++;
        return;
    }
    s->ahead += count_letters(t, token);
    for (size_t letters; s->ahead && s->drafted < draft->count; s->drafted++, s->ahead -= letters)
        if ((letters = count_letters(t, draft->tokens[s->drafted])) > s->ahead) return;
}

// ---- passes ----

static enum core_err read_texts(struct exact_match *m, struct answer *const *texts, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) m->counts->tokens -= answer_read(texts[i]);
    const enum core_err err = answers_read(m->reader, texts, count);
    for (uint32_t i = 0; i < count; i++) m->counts->tokens += answer_read(texts[i]);
    return err ? err : m->go_on(m->context) ? CORE_ERR_OK : CORE_ERR_INTERRUPTED;
}

// The text gets one more token than is read: answer_begin_as copies the state before the last one, and recurrences
// can't go back to it.
static enum core_err read_common(struct exact_match *m)
{
    const uint32_t *first = m->rows[0].prompt.tokens;
    size_t common = SIZE_MAX;
    for (size_t i = 0; i < m->count; i++) {
        const struct chat_tokens *prompt = &m->rows[i].prompt;
        size_t same = 0;
        while (same < common && same + 1 < prompt->count && prompt->tokens[same] == first[same]) same++;
        common = same;
    }
    m->common = (uint32_t)common;
    if (!common) return CORE_ERR_OK;
    enum core_err err = answer_become(m->shared, first, m->common);
    while (!err && !answer_ready(m->shared)) err = read_texts(m, &m->shared, 1);
    return err ? err : answer_add(m->shared, first + common, 1);
}

static enum core_err take(struct exact_match *m, struct slot *s, const struct row *row)
{
    const uint32_t count = (uint32_t)row->prompt.count;
    *s = (struct slot){.text = s->text, .row = row};
    enum core_err err = answer_become(s->text, row->prompt.tokens, count);
    if (err || answer_read(s->text) >= m->common) return err;
    answer_keep(s->text, 0);
    err = answer_begin_as(s->text, m->shared, m->common + 1);
    return err ? err : answer_become(s->text, row->prompt.tokens, count);
}

// Samples all tokens that the last pass allows.
static enum core_err sample(struct exact_match *m, struct slot *s)
{
    while (s->row && answer_ready(s->text)) {
        uint32_t token;
        const enum core_err err = answer_next(s->text, &token);
        if (err && err != CORE_ERR_LIMIT) return err;
        const enum verdict verdict = err ? VERDICT_WRONG : judge(&m->model, s, token);
        m->counts->right += verdict == VERDICT_RIGHT;
        if (verdict == VERDICT_OPEN)
            follow_draft(m->model.tokenizer, s, token);
        else
            s->row = NULL;
    }
    return CORE_ERR_OK;
}

// The texts of a pass share its ANSWERS_MAX rows of logits.
static enum core_err pass(struct exact_match *m, uint32_t busy)
{
    struct answer *texts[SLOTS];
    uint32_t count = 0;
    for (struct slot *s = m->slots; s < m->slots + SLOTS; s++) {
        if (!s->row) continue;
        const size_t left = s->ahead ? 0 : s->row->draft.count - s->drafted, most = ANSWERS_MAX / busy - 1;
        if (left && answer_length(s->text) > s->row->prompt.count)
            (void)answer_expect(s->text, s->row->draft.tokens + s->drafted, (uint32_t)(left < most ? left : most));
        texts[count++] = s->text;
    }
    enum core_err err = read_texts(m, texts, count);
    for (size_t i = 0; i < SLOTS && !err; i++) err = sample(m, &m->slots[i]);
    return err;
}

static enum core_err read_block(struct exact_match *m)
{
    enum core_err err = read_common(m);
    for (size_t next = 0; !err;) {
        uint32_t busy = 0;
        for (struct slot *s = m->slots; s < m->slots + SLOTS && !err; s++) {
            if (!s->row && next < m->count) err = take(m, s, &m->rows[next++]);
            busy += s->row != NULL;
        }
        if (!busy) break;
        if (!err) err = pass(m, busy);
    }
    for (size_t i = 0; i < SLOTS; i++) m->slots[i].row = NULL;
    return err;
}

enum core_err exact_match_read(struct exact_match *m, struct slice file, bool (*go_on)(void *context), void *context,
                               struct exact_match_counts *out)
{
    struct reader r;
    struct test_row row;
    *out = (struct exact_match_counts){0};
    m->go_on = go_on;
    m->context = context;
    m->counts = out;
    enum core_err err = documents_open(&r, file);
    for (bool more = true; more && !err;) {
        while (!err && m->count < BLOCK && (more = test_rows_next(&r, &row))) err = add_row(m, &row);
        if (!err && r.failed) err = CORE_ERR_MALFORMED;
        if (!err && m->count) err = read_block(m);
        while (m->count) free_row(&m->rows[--m->count]);
    }
    return err;
}
