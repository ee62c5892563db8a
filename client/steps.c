// Collections and steps of client/mycel.h and client/steps.h. A collection of the program's own data is a *source*:
// during any step the peer may ask for one of its shards, and the thread that waits for that step writes it.
//
//   a source   open -> closed by the program -> released by the peer, once no descendant needs it -> freed
#include "client/steps.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <unistd.h>

#include "client/connection.h"
#include "client/explain.h"

enum { INPUTS_MAX = 64, OUTPUTS_MAX = 16, MEMBERS_MAX = FRAME_TEXT_LIMIT / CORE_HASH_SIZE };

struct mycel_collection {
    struct mycel_collection *next;
    struct mycel *m;
    uint64_t session;  // in which the peer knows it
    uint32_t number, form, shards;
    uint64_t count, row_bytes;  // `count` 0: rows of an output whose step didn't say how many
    mycel_shard_writer *write;  // NULL: it is a step's output
    void *context;
    uint32_t users;  // the program, the peer, and threads that write a shard
    bool known;      // the peer is among them
    // ---- the context of the library's own writers ----
    const uint8_t *data;
    int file;
    uint64_t offset;
};

// ---- a collection's life ----

static struct mycel_collection *collection_add(struct mycel *m, uint32_t number, uint64_t session)
{
    struct mycel_collection *c = malloc(sizeof *c);
    if (!c) return NULL;
    *c = (struct mycel_collection){.m = m, .session = session, .number = number, .users = 1, .file = -1};
    pthread_mutex_lock(&m->lock);
    c->next = m->collections;
    m->collections = c;
    pthread_mutex_unlock(&m->lock);
    return c;
}

// Returns the first of `count` new numbers.
static uint32_t take_numbers(struct mycel *m, uint32_t count)
{
    pthread_mutex_lock(&m->lock);
    const uint32_t first = m->collections_made + 1;
    m->collections_made += count;
    pthread_mutex_unlock(&m->lock);
    return first;
}

static void collection_free(struct mycel_collection *c)
{
    if (c->write) (void)c->write(c->context, 0, 0, -1);
    if (c->file >= 0) close(c->file);
    free(c);
}

static void collection_drop(struct mycel_collection *c, uint32_t users)
{
    struct mycel *m = c->m;
    pthread_mutex_lock(&m->lock);
    const bool last = (c->users -= users) == 0;
    struct mycel_collection **at = &m->collections;
    while (last && *at != c) at = &(*at)->next;
    if (last) *at = c->next;
    pthread_mutex_unlock(&m->lock);
    if (last) collection_free(c);
}

// The source with this number, for collection_drop. `released`: the caller takes over the peer's use of it.
static struct mycel_collection *source_take(struct mycel *m, uint32_t number, bool released)
{
    pthread_mutex_lock(&m->lock);
    struct mycel_collection *c = m->collections;
    while (c && !(c->number == number && c->known)) c = c->next;
    if (c) c->users += !released;
    if (c) c->known = !released;
    pthread_mutex_unlock(&m->lock);
    return c;
}

static void source_release(struct mycel *m, uint32_t number)
{
    struct mycel_collection *c = source_take(m, number, true);
    if (c) collection_drop(c, 1);
}

void collections_free(struct mycel *m)
{
    for (struct mycel_collection *c; (c = m->collections); collection_free(c)) m->collections = c->next;
}

int mycel_collection_open(struct mycel *m, uint32_t form, uint64_t count, uint64_t bytes, mycel_shard_writer *write,
                          void *context, struct mycel_collection **out)
{
    uint64_t session;
    if (!m || !write || !out) return explain(MYCEL_USAGE, "a collection needs a connection, data and a place");
    *out = NULL;
    int err = connection_open(m, &session);
    if (err) return err;
    struct client_frame f = {.type = FRAME_COLLECTION_OPEN};
    f.collection_open = (struct frame_collection_open){take_numbers(m, 1), form, count, bytes};
    struct mycel_collection *c = collection_add(m, f.collection_open.collection, session);
    if (!c) return explain(MYCEL_NO_MEMORY, "out of memory");
    if ((err = connection_ask(m, &f, NO_LIMIT_MS, NULL))) {
        collection_drop(c, 1);
        return err;
    }
    pthread_mutex_lock(&m->lock);
    c->form = form;
    c->count = count;
    c->shards = (uint32_t)frame_shard_count(form, count);
    c->row_bytes = form == FRAME_FORM_ITEMS ? 0 : bytes / count;
    c->write = write;
    c->context = context;
    c->known = true;
    c->users++;
    pthread_mutex_unlock(&m->lock);
    *out = c;
    return MYCEL_OK;
}

static void tell_holder(const struct frame_holder *f, void (*each)(void *, const struct mycel_holder *), void *context)
{
    char name[FRAME_TEXT_LIMIT + 1] = "", missing[FRAME_TEXT_LIMIT + 1] = "";
    if (f->name.size) memcpy(name, f->name.data, f->name.size);
    if (f->missing.size) memcpy(missing, f->missing.data, f->missing.size);
    struct mycel_holder holder = {{0}, name, missing[0] ? missing : NULL, f->shard, f->bytes, f->version};
    memcpy(holder.member, f->member.bytes, sizeof holder.member);
    if (each) each(context, &holder);
}

int mycel_offers_open(struct mycel *m, const char *name, const char *holders, uint32_t flags,
                      void (*each)(void *context, const struct mycel_holder *holder), void *context,
                      struct mycel_collection **out)
{
    uint64_t session;
    struct call call;
    if (!m || !name || !out) return explain(MYCEL_USAGE, "offers need a connection, a name and a place");
    *out = NULL;
    if (!holders) holders = "";
    if (strlen(name) > FRAME_TEXT_LIMIT || strlen(holders) > FRAME_TEXT_LIMIT)
        return explain(MYCEL_LIMIT, "an offer's name, and its list of holders, have at most %d bytes",
                       FRAME_TEXT_LIMIT);
    int err = connection_open(m, &session);
    if (err) return err;
    struct client_frame f = {.type = FRAME_OFFERS_OPEN};
    f.offers_open = (struct frame_offers_open){
        take_numbers(m, 1), flags, {(const uint8_t *)name, strlen(name)}, {(const uint8_t *)holders, strlen(holders)}};
    struct mycel_collection *c = collection_add(m, f.offers_open.collection, session);
    if (!c) return explain(MYCEL_NO_MEMORY, "out of memory");
    c->form = FRAME_FORM_ITEMS;
    if (!(err = call_begin(m, &call, &f, -1))) {
        for (struct answer *a; !(err = call_next(m, &call, NO_LIMIT_MS, &a));) {
            const bool more = a->frame.type == FRAME_HOLDER;
            if (more) tell_holder(&a->frame.holder, each, context);
            c->count = c->shards += more && !a->frame.holder.missing.size;
            answer_free(a);
            if (!more) break;
        }
        call_end(m, &call);
    }
    if (err)
        collection_drop(c, 1);
    else
        *out = c;
    return err;
}

static bool is_current(const struct mycel_collection *c)
{
    pthread_mutex_lock(&c->m->lock);
    const bool current = c->m->fd >= 0 && c->m->sessions == c->session;
    pthread_mutex_unlock(&c->m->lock);
    return current;
}

void mycel_collection_close(struct mycel_collection *c)
{
    if (!c) return;
    struct client_frame f = {.type = FRAME_COLLECTION_CLOSE, .collection_close = {c->number}};
    struct call call;
    char before[1024];
    strncpy(before, mycel_explain(), sizeof before - 1)[sizeof before - 1] = 0;
    if (!is_current(c)) {
        source_release(c->m, c->number);
    } else if (!call_begin(c->m, &call, &f, -1)) {
        for (struct answer *a; !call_next(c->m, &call, NO_LIMIT_MS, &a);) {
            const bool more = a->frame.type == FRAME_RELEASED;
            if (more) source_release(c->m, a->frame.released.collection);
            answer_free(a);
            if (!more) break;
        }
        call_end(c->m, &call);
    }
    collection_drop(c, 1);
    explain(MYCEL_OK, "%s", before);  // the error of a failed step counts
}

uint64_t mycel_collection_rows(const struct mycel_collection *c)
{
    return c ? c->count : 0;
}

// ---- steps ----

// The first row or item of a shard, and their number.
static uint64_t shard_span(const struct mycel_collection *c, uint32_t shard, uint64_t *count)
{
    const uint64_t each = c->form == FRAME_FORM_ROWS    ? frame_shard_rows(c->count)
                          : c->form == FRAME_FORM_ITEMS ? 1
                                                        : c->count;
    const uint64_t first = shard * each;
    *count = c->count - first < each ? c->count - first : each;
    return first;
}

static int send_shard(struct mycel_collection *c, uint32_t shard, int file)
{
    struct client_frame f = {.type = FRAME_SHARD, .shard = {c->number, shard}};
    struct stat st;
    uint64_t count;
    const uint64_t first = shard_span(c, shard, &count);
    errno = 0;
    const bool written = c->write(c->context, first, count, file) && !fstat(file, &st) &&
                         (c->form == FRAME_FORM_ITEMS || (uint64_t)st.st_size == count * c->row_bytes);
    if (!written || fcntl(file, F_ADD_SEALS, F_SEAL_SHRINK | F_SEAL_GROW | F_SEAL_WRITE))
        return explain(MYCEL_IO, "cannot read shard %u of your data: %s", shard,
                       errno ? strerror(errno) : "its size has changed");
    return connection_tell(c->m, c->session, &f, file);
}

uint32_t collection_form(const struct mycel_collection *c, uint64_t *row_bytes)
{
    *row_bytes = c->row_bytes;
    return c->form;
}

int mycel_collection_sample(struct mycel_collection *c, int file, uint32_t *is_blank)
{
    uint64_t count;
    if (!c || c->form == FRAME_FORM_ITEMS)
        return explain(MYCEL_USAGE, "a kernel takes collections of rows, not of items or offers");
    const off_t begin = lseek(file, 0, SEEK_END);
    (void)shard_span(c, 0, &count);
    *is_blank = !c->write;
    errno = 0;
    if (begin >= 0 && (*is_blank || c->write(c->context, 0, count, file)) &&
        !ftruncate(file, begin + (off_t)(c->count * c->row_bytes)))
        return MYCEL_OK;
    return explain(MYCEL_IO, "cannot write the first rows of your data to a temporary file: %s", strerror(errno));
}

static int supply_shard(struct mycel *m, const struct frame_shard_want *want)
{
    struct mycel_collection *c = source_take(m, want->collection, false);
    if (!c) return MYCEL_OK;  // released meanwhile
    const int file = want->shard < c->shards ? memfd_create("mycel-shard", MFD_CLOEXEC | MFD_ALLOW_SEALING) : -1;
    const int err =
        file < 0 ? explain(MYCEL_IO, "cannot make a shard: %s", strerror(errno)) : send_shard(c, want->shard, file);
    if (file >= 0) close(file);
    collection_drop(c, 1);
    return err;
}

static int take_end(struct mycel_step *s, const struct client_frame *f)
{
    s->faulted = f->type == FRAME_STEP_FAULT;
    if (s->faulted) s->shard = f->step_fault.shard;
    if (s->faulted) memcpy(s->member, f->step_fault.member.bytes, sizeof s->member);
    s->bytes = f->data.size;
    s->data = malloc(f->data.size + 1);
    if (!s->data) return explain(MYCEL_NO_MEMORY, "out of memory for a total of %zu bytes", f->data.size);
    if (f->data.size) memcpy(s->data, f->data.data, f->data.size);
    ((char *)s->data)[f->data.size] = 0;
    return MYCEL_OK;
}

static int take_answer(struct mycel *m, struct mycel_step *s, const struct client_frame *f)
{
    if (f->error != FRAME_MORE) return take_end(s, f);
    if (f->type == FRAME_SHARD_WANT) return supply_shard(m, &f->shard_want);
    if (f->type == FRAME_RELEASED) source_release(m, f->released.collection);
    if (f->type == FRAME_STEP_NOTE && s->note)
        s->note(s->context, f->step_note.member.bytes, f->step_note.what, f->data.data, f->data.size);
    if (f->type == FRAME_STEP_VALUE && s->each)
        s->each(s->context, f->step_value.shard, f->step_value.member.bytes, f->data.data, f->data.size);
    return MYCEL_OK;
}

static int ask_step(struct mycel *m, struct mycel_step *s, uint32_t first_output)
{
    uint8_t inputs[4 * INPUTS_MAX], outputs[8 * OUTPUTS_MAX];
    struct writer in = writer_over(inputs, sizeof inputs), out = writer_over(outputs, sizeof outputs);
    for (uint32_t i = 0; i < s->input_count; i++) write_u32(&in, s->inputs[i]->number);
    for (uint32_t i = 0; i < s->output_count; i++) write_u64(&out, s->output_row_bytes[i]);
    struct client_frame f = {.type = FRAME_STEP, .data = {s->arguments, s->argument_bytes}};
    f.step = (struct frame_step){.kind = s->kind,
                                 .flags = s->flags,
                                 .program = s->program,
                                 .shards = s->shards,
                                 .inputs = {inputs, in.size},
                                 .outputs = {outputs, out.size},
                                 .first_output = first_output,
                                 .members = {s->members, (size_t)s->member_count * CORE_HASH_SIZE}};
    struct call call;
    int err = call_begin(m, &call, &f, -1);
    if (err) return err;
    for (struct answer *a; !err && !s->data && !(err = call_next(m, &call, NO_LIMIT_MS, &a)); answer_free(a))
        err = take_answer(m, s, &a->frame);
    call_end(m, &call);
    return err;
}

// `split` gets an input that isn't whole, or NULL.
static int check_step(struct mycel *m, const struct mycel_step *s, uint64_t session,
                      const struct mycel_collection **split)
{
    *split = NULL;
    if (s->input_count > INPUTS_MAX || s->output_count > OUTPUTS_MAX || s->member_count > MEMBERS_MAX)
        return explain(MYCEL_LIMIT, "a step takes at most %d collections, %d outputs that stay, and %d named members",
                       INPUTS_MAX, OUTPUTS_MAX, MEMBERS_MAX);
    for (uint32_t i = 0; i < s->input_count; i++) {
        const struct mycel_collection *c = s->inputs[i];
        if (!c || c->m != m) return explain(MYCEL_USAGE, "a collection belongs to the connection that made it");
        if (c->session != session)
            return explain(MYCEL_RESTARTED, "the collection has ended with its connection, since the peer was "
                                            "restarted or this process has forked; make it again");
        if (c->form == FRAME_FORM_WHOLE) continue;
        const struct mycel_collection *other = *split;
        if (other && other->count && c->count && (other->count != c->count || other->form != c->form))
            return explain(MYCEL_USAGE, "the collections of a step must be equally long, but have %llu %s and %llu %s",
                           (unsigned long long)other->count, other->form == FRAME_FORM_ROWS ? "rows" : "items",
                           (unsigned long long)c->count, c->form == FRAME_FORM_ROWS ? "rows" : "items");
        if (!other || !other->count) *split = c;
    }
    return MYCEL_OK;
}

// Gives the output the cut of the step's inputs.
static void shape_output(struct mycel_collection *c, uint64_t row_bytes, const struct mycel_collection *split,
                         const struct mycel_step *s)
{
    c->form = row_bytes ? FRAME_FORM_ROWS : FRAME_FORM_ITEMS;
    c->row_bytes = row_bytes;
    c->shards = split ? split->shards : s->shards;
    c->count = row_bytes ? s->rows : c->shards;
    if (row_bytes && split && split->form == FRAME_FORM_ROWS) c->count = split->count;
}

int mycel_step(struct mycel *m, struct mycel_step *s)
{
    const struct mycel_collection *split;
    uint64_t session;
    if (!m || !s) return explain(MYCEL_USAGE, "mycel_step needs a connection and a step");
    s->data = NULL;
    s->bytes = s->faulted = 0;
    int err = connection_open(m, &session);
    if (err || (err = check_step(m, s, session, &split))) return err;
    if (s->rows) s->shards = (uint32_t)frame_shard_count(FRAME_FORM_ROWS, s->rows);
    const uint32_t first = take_numbers(m, s->output_count);
    for (uint32_t i = 0; i < s->output_count; i++) {
        s->outputs[i] = collection_add(m, first + i, session);
        if (s->outputs[i])
            shape_output(s->outputs[i], s->output_row_bytes[i], split, s);
        else
            err = explain(MYCEL_NO_MEMORY, "out of memory");
    }
    if (!err) err = ask_step(m, s, first);
    for (uint32_t i = 0; (err || s->faulted) && i < s->output_count; i++) {
        mycel_collection_close(s->outputs[i]);
        s->outputs[i] = NULL;
    }
    return err;
}

// ---- the program's rows ----

static bool write_memory(void *context, uint64_t first, uint64_t count, int file)
{
    const struct mycel_collection *c = context;
    for (uint64_t at = first * c->row_bytes, end = at + count * c->row_bytes; at < end;) {
        const ssize_t n = write(file, c->data + at, end - at);
        if (n < 0 && errno != EINTR) return false;
        if (n > 0) at += (uint64_t)n;
    }
    return true;
}

static bool write_file(void *context, uint64_t first, uint64_t count, int file)
{
    const struct mycel_collection *c = context;
    off_t at = (off_t)(c->offset + first * c->row_bytes);
    for (const off_t end = at + (off_t)(count * c->row_bytes); at < end;) {
        const ssize_t n = sendfile(file, c->file, &at, (size_t)(end - at));
        if (!n || (n < 0 && errno != EINTR)) return false;
    }
    return true;
}

// Opens a collection whose writer reads the collection's own fields.
static int open_own(struct mycel *m, uint32_t form, uint64_t count, uint64_t row_bytes, mycel_shard_writer *write,
                    struct mycel_collection **out)
{
    uint64_t bytes;
    if (__builtin_mul_overflow(count, row_bytes, &bytes)) return explain(MYCEL_USAGE, "too many rows");
    const int err = mycel_collection_open(m, form, count, bytes, write, NULL, out);
    if (!err) (*out)->context = *out;
    return err;
}

static int place(struct mycel_collection **c)
{
    struct mycel_step step = {.kind = FRAME_KIND_PLACE, .inputs = c, .input_count = 1};
    const int err = mycel_step((*c)->m, &step);
    free(step.data);
    if (err) mycel_collection_close(*c);
    if (err) *c = NULL;
    return err;
}

int mycel_shard(struct mycel *m, const void *rows, uint64_t count, size_t row_bytes, struct mycel_collection **out)
{
    if (!rows) return explain(MYCEL_USAGE, "mycel_shard needs rows");
    const int err = open_own(m, FRAME_FORM_ROWS, count, row_bytes, write_memory, out);
    if (err) return err;
    (*out)->data = rows;
    return place(out);
}

int mycel_shard_file(struct mycel *m, int file, uint64_t offset, uint64_t count, size_t row_bytes,
                     struct mycel_collection **out)
{
    const int own = fcntl(file, F_DUPFD_CLOEXEC, 0);
    if (own < 0) return explain(MYCEL_USAGE, "mycel_shard_file needs an open file: %s", strerror(errno));
    const int err = open_own(m, FRAME_FORM_ROWS, count, row_bytes, write_file, out);
    if (err) close(own);
    if (err) return err;
    (*out)->file = own;
    (*out)->offset = offset;
    return place(out);
}

int mycel_share(struct mycel *m, const void *data, size_t bytes, struct mycel_collection **out)
{
    if (!data && bytes) return explain(MYCEL_USAGE, "mycel_share needs data");
    const int err = open_own(m, FRAME_FORM_WHOLE, 1, bytes, write_memory, out);
    if (!err) (*out)->data = data;
    return err;
}

// ---- gathering ----

int mycel_collection_read(struct mycel_collection *c, mycel_shard_reader *each, void *context)
{
    if (!c || !each) return explain(MYCEL_USAGE, "a gather needs a collection and a place");
    struct mycel_step step = {.kind = FRAME_KIND_GATHER,
                              .flags = FRAME_STEP_EACH,
                              .shards = c->shards,
                              .inputs = &c,
                              .input_count = 1,
                              .each = each,
                              .context = context};
    int err = mycel_step(c->m, &step);
    if (!err && step.faulted) err = explain(MYCEL_IO, "shard %u was lost, and making it again failed", step.shard);
    free(step.data);
    return err;
}

struct gathering {
    const struct mycel_collection *c;
    uint8_t *rows;
    bool wrong;  // a member sent a shard of another size
};

static void take_rows(void *context, uint32_t shard, const uint8_t member[32], const void *data, size_t bytes)
{
    struct gathering *g = context;
    uint64_t count;
    const uint64_t first = shard_span(g->c, shard, &count);
    (void)member;
    g->wrong |= shard >= g->c->shards || bytes != count * g->c->row_bytes;
    if (!g->wrong && bytes) memcpy(g->rows + first * g->c->row_bytes, data, bytes);
}

int mycel_gather(struct mycel_collection *c, void *rows, size_t bytes)
{
    if (!c || !rows || c->form == FRAME_FORM_ITEMS) return explain(MYCEL_USAGE, "mycel_gather needs rows and a place");
    if (bytes != c->count * c->row_bytes)
        return explain(MYCEL_USAGE, "the collection has %llu bytes, not %zu",
                       (unsigned long long)(c->count * c->row_bytes), bytes);
    struct gathering g = {c, rows, false};
    const int err = mycel_collection_read(c, take_rows, &g);
    return err || !g.wrong ? err : explain(MYCEL_IO, "a member sent a shard of the wrong size");
}
