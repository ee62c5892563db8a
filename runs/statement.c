#include "runs/statement.h"

enum { WORD_VERSION = 1 };

static const char domain[] = "mycel job word v1";

void statement_encode(struct writer *w, struct statement *statement, const struct core_key *author)
{
    statement->author = author->id;
    const size_t start = w->size;
    write_u8(w, WORD_VERSION);
    write_hash(w, &statement->run);
    write_id(w, &statement->author);
    write_u64(w, statement->place);
    write_u16(w, statement->what);
    write_slice(w, statement->body);
    signed_close(w, start, domain, author);
}

static enum core_err read_fields(struct slice bytes, struct statement *statement, struct reader *r)
{
    *statement = (struct statement){.bytes = bytes};
    if (bytes.size > STATEMENT_LIMIT) return CORE_ERR_TOO_LARGE;
    enum core_err err = signed_open(bytes, WORD_VERSION, r);
    if (err) return err;
    statement->run = read_hash(r);
    statement->author = read_id(r);
    statement->place = read_u64(r);
    statement->what = read_u16(r);
    statement->body = read_slice(r, STATEMENT_LIMIT);
    return signed_finished(r);
}

enum core_err statement_read(struct slice bytes, struct statement *statement)
{
    struct reader r;
    return read_fields(bytes, statement, &r);
}

enum core_err statement_decode(struct slice bytes, struct statement *statement)
{
    struct reader r;
    enum core_err err = read_fields(bytes, statement, &r);
    return err ? err : signed_check(bytes, &r, domain, &statement->author);
}
