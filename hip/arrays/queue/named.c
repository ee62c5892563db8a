// Launches of a kernel's source, with arguments by name: the one cache of compiled kernels, for C and Python.
#include <locale.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "hip/arrays/queue/bundles.h"
#include "hip/arrays/queue/queue.h"
#include "client/explain.h"
#include "client/gpu_note.h"
#include "client/kernel_compile.h"
#include "client/profiler.h"
#include "hip/gpu/gpu_system.h"
#include "hip/user/compiler/queued.h"

enum { CODES_MAX = 1024 };  // of a queue

struct cached_code {
    struct cached_code *next;  // the latest first
    uint64_t kernel;
    struct mycel_shape shape;
    struct mycel_code *code;
};

// ---- the cache ----

static void close_codes(struct cached_code *c)
{
    for (struct cached_code *next; c; c = next) {
        next = c->next;
        mycel_code_close(c->code);
        free(c);
    }
}

void queue_forget_codes(struct mycel_queue *q)
{
    close_codes(q->codes);
    q->codes = NULL;
}

static struct mycel_code *find_code(struct mycel_queue *q, uint64_t kernel, const struct mycel_shape *shape)
{
    pthread_mutex_lock(&q->lock);
    struct cached_code **at = &q->codes;
    while (*at && ((*at)->kernel != kernel || memcmp(&(*at)->shape, shape, sizeof *shape) != 0)) at = &(*at)->next;
    struct cached_code *c = *at;
    struct mycel_code *code = c ? c->code : NULL;
    if (c) {
        *at = c->next;
        c->next = q->codes;
        q->codes = c;
        code->opens++;
    }
    pthread_mutex_unlock(&q->lock);
    return code;
}

static void keep_code(struct mycel_queue *q, uint64_t kernel, const struct mycel_shape *shape, struct mycel_code *code)
{
    struct cached_code *c = malloc(sizeof *c), *oldest = NULL;
    if (!c) return;
    pthread_mutex_lock(&q->lock);
    *c = (struct cached_code){q->codes, kernel, *shape, code};
    q->codes = c;
    code->opens++;
    for (uint32_t count = 1; c && count < CODES_MAX; count++) c = c->next;
    if (c) {
        oldest = c->next;
        c->next = NULL;
    }
    pthread_mutex_unlock(&q->lock);
    close_codes(oldest);
}

// The interim code stays in the list, behind the final one that hides it.
static void take_final_code(struct mycel_queue *q, uint64_t kernel, const struct mycel_shape *shape,
                            struct mycel_code **code)
{
    struct mycel_code *final = array_code_new_final(*code);
    if (!final) return;
    final->opens = 1;
    q->users++;
    keep_code(q, kernel, shape, final);
    mycel_code_close(*code);
    *code = final;
}

bool queue_has_code(struct mycel_queue *q, const struct mycel_kernel *k, const struct mycel_shape *shape)
{
    struct mycel_code *code = queue_is_inherited(q) ? NULL : find_code(q, kernel_identity(k), shape);
    if (!code) return false;
    mycel_code_close(code);
    return true;
}

int mycel_kernel_code(struct mycel_queue *q, struct mycel_kernel *k, const struct mycel_shape *shape,
                      struct mycel_code **out)
{
    const bool has_shape = shape && shape->axes - 1 < 3;
    if (!q || !k || !has_shape || !out)
        return explain(MYCEL_USAGE, "mycel_kernel_code needs a queue, a kernel, a shape with 1 to 3 axes, and a place");
    int err = queue_check(q);
    if (err) return err;
    if ((*out = find_code(q, kernel_identity(k), shape))) {
        if ((*out)->is_interim) take_final_code(q, kernel_identity(k), shape, out);
        return MYCEL_OK;
    }
    if (q->choice.is_missing && isatty(STDERR_FILENO) && gpu_system_has_driver()) gpu_note_start(kernel_program(k));
    const uint64_t began_ns = array_clock_ns();
    if ((err = queue_open_bundle(q, k, shape, out))) return err;
    (*out)->profile = mycel_profiler_row(kernel_title(k) ? kernel_title(k) : (*out)->bundle.signature.name);
    mycel_profiler_add_compiling((*out)->profile, array_clock_ns() - began_ns);
    keep_code(q, kernel_identity(k), shape, *out);
    return MYCEL_OK;
}

// ---- the signature, for Python ----

static void describe_parameter(FILE *to, const struct mycel_code *code, uint32_t index)
{
    const struct kernel_signature *s = &code->bundle.signature;
    const struct kernel_parameter *p = &s->parameters[index];
    fprintf(to, "%s{\"name\":\"%s\",\"type\":\"%s\",\"c\":\"%s\",\"size\":%u,\"length\":%u,", index ? "," : "", p->name,
            kernel_types[p->type].numpy, p->size ? p->record : kernel_types[p->type].c, p->size,
            p->symbol ? p->length : 1);
    fprintf(to, "\"pointer\":%d,\"symbol\":%d,\"written\":%d,\"fields\":[", p->pointer, p->symbol,
            code->uses[index].flags & KERNEL_USE_WRITES);
    for (uint32_t k = 0; p->size && k < p->field_count; k++) {
        const struct kernel_field *f = &s->fields[p->first_field + k];
        fprintf(to, "%s[%u,%u,\"%s\",%d]", k ? "," : "", f->offset, f->count, kernel_types[f->type].numpy, f->loose);
    }
    fputs("],\"names\":[", to);
    for (uint32_t k = 0; p->size && k < p->field_count; k++)
        fprintf(to, "%s\"%s\"", k ? "," : "", s->fields[p->first_field + k].name);
    fprintf(to, p->has_default ? "],\"default\":%llu}" : "]}", (unsigned long long)p->default_bits);
}

char *mycel_code_describe(const struct mycel_code *code)
{
    const struct kernel_signature *s = &code->bundle.signature;
    char *text = NULL;
    size_t size;
    FILE *to = open_memstream(&text, &size);
    if (!to) return NULL;
    fprintf(to, "{\"name\":\"%s\",\"block\":[%u,%u,%u],\"interim\":%d,\"parameters\":[", s->name, s->block_x,
            s->block_y, s->block_z ? s->block_z : 1, code->is_interim);
    for (uint32_t i = 0; i < s->count; i++) describe_parameter(to, code, i);
    fputs("]}", to);
    if (!fclose(to)) return text;
    free(text);
    return NULL;
}

// ---- mycel_queue_launch ----

struct binding {
    struct mycel_queue *q;
    struct mycel_call call;
    struct mycel_array *inputs[KERNEL_PARAMETERS_MAX];  // copies of the caller's bytes
    struct mycel_kernel_argument *hits[KERNEL_PARAMETERS_MAX];
};

static locale_t plain_locale;

static void make_plain_locale(void)
{
    plain_locale = newlocale(LC_ALL_MASK, "C", (locale_t)0);
}

static bool read_number(const char *text, enum kernel_type type, uint64_t *bits)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    pthread_once(&once, make_plain_locale);
    const locale_t before = uselocale(plain_locale);
    const bool is_number = kernel_types[type].size && kernel_number_read(text, type, bits);
    uselocale(before);
    return is_number;
}

static int bind_bytes(struct binding *b, uint32_t index, const struct mycel_kernel_argument *a)
{
    const struct mycel_code *code = b->call.code;
    b->call.values[index] = (struct mycel_value){MYCEL_VALUE_BYTES, a->bytes, a->data};
    if (!code->bundle.signature.parameters[index].pointer) return MYCEL_OK;
    if (code->uses[index].flags & KERNEL_USE_WRITES)
        return explain(MYCEL_USAGE, "%s: the kernel writes it, so give it an array of mycel_array_open", a->name);
    const int err = mycel_array_open(b->q, a->bytes, code->uses[index].alignment, &b->inputs[index]);
    b->call.values[index] = (struct mycel_value){MYCEL_VALUE_ARRAY, 0, b->inputs[index]};
    return err ? err : mycel_array_write(b->inputs[index], 0, a->data, a->bytes);
}

static int bind_total(struct binding *b, uint32_t index, struct mycel_kernel_argument *a)
{
    const size_t head = strcspn(a->value, ":");
    struct mycel_value *v = &b->call.values[index];
    enum kernel_kind kind = KERNEL_SUM;
    while (kind <= KERNEL_HITS && (strncmp(a->value, kernel_kind_names[kind], head) || kernel_kind_names[kind][head]))
        kind++;
    *v = (struct mycel_value){.kind = MYCEL_VALUE_SUM + (kind - KERNEL_SUM), .pointer = a->data};
    if (kind > KERNEL_HITS || !a->value[head] || !kernel_whole_read(a->value + head + 1, &v->number))
        return explain(MYCEL_USAGE, "invalid value for %s: expected \"array\", \"null\", NULL or a total, not \"%s\"",
                       a->name, a->value);
    if (a->data && a->bytes / 8 < v->number)
        return explain(MYCEL_USAGE, "the result '%s' has more than its %zu bytes", a->name, a->bytes);
    if (kind != KERNEL_HITS || v->number > KERNEL_HITS_MAX) return MYCEL_OK;
    if (!(v->pointer = calloc(v->number + 1, 8))) return explain(MYCEL_NO_MEMORY, "out of memory");
    b->hits[index] = a;
    return MYCEL_OK;
}

static int bind_argument(struct binding *b, uint32_t index, struct mycel_kernel_argument *a)
{
    const struct kernel_parameter *p = &b->call.code->bundle.signature.parameters[index];
    struct mycel_value *v = &b->call.values[index];
    if (!a->value) return bind_bytes(b, index, a);
    if (strcmp(a->value, "null") == 0 || (strcmp(a->value, "array") == 0 && a->data)) {
        *v = (struct mycel_value){.kind = MYCEL_VALUE_ARRAY};
        if (*a->value == 'a') {
            v->pointer = a->data;
            v->number = a->bytes;
        }
        return MYCEL_OK;
    }
    if (p->pointer) return bind_total(b, index, a);
    *v = (struct mycel_value){.kind = MYCEL_VALUE_NUMBER};
    if (!p->symbol && read_number(a->value, p->type, &v->number)) return MYCEL_OK;
    if (p->symbol || p->type == KERNEL_OTHER)
        return explain(MYCEL_USAGE, "invalid value for %s: give NULL, and its bytes as `data`", a->name);
    return explain(MYCEL_USAGE, "invalid value for %s: \"%s\" is no %s", a->name, a->value, kernel_types[p->type].c);
}

static int bind_all(struct binding *b, struct mycel_launch *launch)
{
    const struct kernel_signature *s = &b->call.code->bundle.signature;
    uint32_t given = 0;
    b->call.count = s->count;
    for (struct mycel_kernel_argument *a = launch->arguments; a < launch->arguments + launch->argument_count; a++) {
        uint32_t i = 0;
        while (i < s->count && (!a->name || strcmp(s->parameters[i].name, a->name) != 0)) i++;
        if (i == s->count)
            return explain(MYCEL_USAGE, "unknown argument '%s' of kernel %s", a->name ? a->name : "", s->name);
        if (given >> i & 1) return explain(MYCEL_USAGE, "argument %s is given twice", a->name);
        given |= UINT32_C(1) << i;
        const int err = bind_argument(b, i, a);
        if (err) return err;
    }
    for (uint32_t i = 0; i < s->count; i++) {
        if (given >> i & 1) continue;
        if (!s->parameters[i].has_default) return explain(MYCEL_USAGE, "missing argument %s", s->parameters[i].name);
        b->call.values[i] = (struct mycel_value){.kind = MYCEL_VALUE_NUMBER, .number = s->parameters[i].default_bits};
    }
    return MYCEL_OK;
}

int mycel_queue_launch(struct mycel_queue *q, struct mycel_kernel *k, struct mycel_launch *launch)
{
    const bool has_launch = launch && launch->size >= sizeof *launch && (!launch->argument_count || launch->arguments);
    if (!q || !k || !has_launch)
        return explain(MYCEL_USAGE, "mycel_queue_launch needs a queue, a kernel, and a launch with its `size`");
    if (launch->replicas > 1 || launch->timeout_s || launch->on > MYCEL_ON_CPUS)
        return explain(MYCEL_USAGE, "a queued launch runs where its arrays are, without replicas or a time limit");
    const uint32_t flat_axes = launch->over_y ? 2 : 1;
    const struct mycel_shape shape = {
        launch->over_z ? 3 : flat_axes, {launch->block_x, launch->block_y, launch->block_z}, launch->shared};
    struct binding b = {
        .q = q, .call.over = {launch->over, launch->over_y ? launch->over_y : 1, launch->over_z ? launch->over_z : 1}};
    int err = mycel_kernel_code(q, k, &shape, &b.call.code);
    if (err) return err;
    err = bind_all(&b, launch);
    if (!err) err = mycel_queue_call(q, &b.call);
    for (uint32_t i = 0; i < b.call.count; i++) {
        uint64_t *found = b.hits[i] ? b.call.values[i].pointer : NULL;
        const uint64_t room = b.call.values[i].number;
        if (found && !err) b.hits[i]->hits = *found;
        if (found && !err && b.hits[i]->data) memcpy(b.hits[i]->data, found + 1, 8 * (*found < room ? *found : room));
        free(found);
        mycel_array_close(b.inputs[i]);
    }
    mycel_code_close(b.call.code);
    return err;
}
