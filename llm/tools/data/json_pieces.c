#include "llm/tools/data/json_pieces.h"

static bool is_word(const struct pieces *p, const char *word)
{
    return p->word_size == strlen(word) && memcmp(p->word, word, p->word_size) == 0;
}

static void in_string(struct pieces *p, uint8_t byte)
{
    if (p->escaped)
        p->escaped = false;
    else if (byte == '\\')
        p->escaped = true;
    else if (byte == '"')
        p->quoted = false;
    if (p->quoted && !p->within && p->word_size < sizeof p->word) p->word[p->word_size++] = (char)byte;
}

static void step_in(struct pieces *p, uint8_t byte)
{
    p->depth++;
    if (p->within) return;
    if (p->list && (byte == '{' || p->records) && p->depth == p->list + 1) {
        p->within = true;
        p->began = p->line;
        p->bytes.size = 0;
    } else if (!p->list && byte == '[') {
        const bool named = is_word(p, "data") || is_word(p, "examples") || (p->split && is_word(p, p->split));
        p->records = p->depth == 1 || (p->depth == 2 && named);
        if (p->records || is_word(p, "messages") || is_word(p, "conversations")) p->list = p->depth;
    }
    p->word_size = 0;
}

// True where a piece ends.
static bool close_one(struct pieces *p, struct piece *out)
{
    if (p->depth == 0) return false;
    const bool object = p->within && p->depth == p->list + 1, list = p->list && p->depth == p->list;
    *out = (struct piece){object ? PIECE_OBJECT : PIECE_LIST_END, {0}, p->began + 1, p->records};
    p->depth--;
    if (object) p->within = false;
    if (list) p->list = 0;
    return object || list;
}

bool json_pieces_next(struct pieces *p, struct slice *in, struct piece *out)
{
    size_t from = 0;
    for (size_t i = 0; i < in->size; i++) {
        const uint8_t byte = in->data[i];
        p->line += byte == '\n';
        if (p->quoted) {
            in_string(p, byte);
        } else if (byte == '"') {
            p->quoted = true;
            if (!p->within) p->word_size = 0;
        } else if (byte == '{' || byte == '[') {
            const bool before = p->within;
            *out = (struct piece){.kind = PIECE_OTHER_LIST, .object = {(const uint8_t *)p->word, p->word_size}};
            step_in(p, byte);
            if (p->within && !before) from = i;
            if (!p->split || p->list || p->depth != 2 || byte != '[') continue;
            *in = text_from(*in, i + 1);
            return true;
        } else if ((byte == '}' || byte == ']') && close_one(p, out)) {
            if (out->kind == PIECE_OBJECT) {
                text_buffer_add(&p->bytes, (struct slice){in->data + from, i + 1 - from});
                out->object = text_buffer_from(&p->bytes, 0);
            }
            *in = (struct slice){in->data + i + 1, in->size - i - 1};
            return true;
        } else if (byte == ',') {
            p->word_size = 0;
        }
    }
    if (p->within) text_buffer_add(&p->bytes, (struct slice){in->data + from, in->size - from});
    *in = (struct slice){0};
    return false;
}
