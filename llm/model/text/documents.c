#include "llm/model/text/documents.h"

#include <string.h>

static const char magic[DOCUMENTS_MAGIC + 1] = "mycldocs";

void documents_begin(uint8_t out[DOCUMENTS_MAGIC])
{
    memcpy(out, magic, DOCUMENTS_MAGIC);
}

void documents_head(uint8_t out[DOCUMENT_HEAD], enum document_kind kind, uint32_t size)
{
    struct writer w = writer_over(out, DOCUMENT_HEAD);
    write_u8(&w, (uint8_t)kind);
    write_u32(&w, size);
}

enum core_err documents_open(struct reader *r, struct slice file)
{
    *r = reader_over(file.data, file.size);
    uint8_t begin[DOCUMENTS_MAGIC];
    read_bytes(r, begin, sizeof begin);
    return !r->failed && memcmp(begin, magic, sizeof begin) == 0 ? CORE_ERR_OK : CORE_ERR_MALFORMED;
}

bool documents_next(struct reader *r, struct document_piece *piece)
{
    if (r->failed || r->at == r->size) return false;
    piece->kind = read_u8(r);
    piece->text = read_slice(r, DOCUMENT_PIECE_MAX);
    piece->role = piece->pages = (struct slice){0};
    if (r->failed || piece->kind < DOCUMENT_TEXT || piece->kind > DOCUMENT_END) {
        r->failed = true;
        return false;
    }
    if (piece->kind == DOCUMENT_END) {
        piece->pages = piece->text;
        piece->text.size = 0;
    }
    if (piece->kind != DOCUMENT_MESSAGE) return true;
    struct reader inner = reader_over(piece->text.data, piece->text.size);
    piece->role = read_slice(&inner, piece->text.size);
    r->failed = inner.failed;
    if (!r->failed) piece->text = (struct slice){inner.data + inner.at, inner.size - inner.at};
    return !r->failed;
}

static uint32_t number_at(struct slice numbers, size_t i)
{
    struct reader r = reader_over(numbers.data + sizeof(uint32_t) * i, sizeof(uint32_t));
    return read_u32(&r);
}

uint32_t documents_page(const struct document_piece *end, const uint8_t *at)
{
    size_t page = 0, behind = end->pages.size / sizeof(uint32_t);
    if (!behind) return 0;
    const size_t distance = (size_t)(end->pages.data - DOCUMENT_HEAD - at);
    while (behind - page > 1) {
        const size_t middle = page + (behind - page) / 2;
        if (number_at(end->pages, middle) >= distance)
            page = middle;
        else
            behind = middle;
    }
    return number_at(end->pages, 0) + (uint32_t)page;
}

bool documents_has_role(const struct document_piece *piece, const char *role)
{
    return piece->kind == DOCUMENT_MESSAGE && piece->role.size == strlen(role) &&
           memcmp(piece->role.data, role, piece->role.size) == 0;
}
