#include "model/text/documents.h"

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
    piece->role = (struct slice){0};
    if (r->failed || piece->kind < DOCUMENT_TEXT || piece->kind > DOCUMENT_END) {
        r->failed = true;
        return false;
    }
    if (piece->kind != DOCUMENT_MESSAGE) return true;
    struct reader inner = reader_over(piece->text.data, piece->text.size);
    piece->role = read_slice(&inner, piece->text.size);
    r->failed = inner.failed;
    if (!r->failed) piece->text = (struct slice){inner.data + inner.at, inner.size - inner.at};
    return !r->failed;
}

bool documents_has_role(const struct document_piece *piece, const char *role)
{
    return piece->kind == DOCUMENT_MESSAGE && piece->role.size == strlen(role) &&
           memcmp(piece->role.data, role, piece->role.size) == 0;
}
