#include "hip/user/ir/ir.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/check.h"

struct ir_memory {
    struct ir_memory *next;
    _Alignas(16) char bytes[];
};

void ir_fail(struct ir *m, const char *format, ...)
{
    va_list list;
    va_start(list, format);
    vsnprintf(m->why, sizeof m->why, format, list);
    va_end(list);
    longjmp(m->failure, 1);
}

void *ir_allocate(struct ir *m, size_t count, size_t size)
{
    struct ir_memory *more = calloc(1, sizeof *more + count * size);
    if (!more) ir_fail(m, "out of memory");
    more->next = m->memory;
    m->memory = more;
    return more->bytes;
}

char *ir_format(struct ir *m, const char *format, ...)
{
    va_list list;
    va_start(list, format);
    const size_t size = (size_t)vsnprintf(NULL, 0, format, list) + 1;
    va_end(list);
    char *text = ir_allocate(m, size, 1);
    va_start(list, format);
    vsnprintf(text, size, format, list);
    va_end(list);
    return text;
}

void ir_open(struct ir *m, struct slice text)
{
    char *at = memcpy(ir_allocate(m, text.size + 1, 1), text.data, text.size);
    size_t lines = 1;
    for (size_t i = 0; i < text.size; i++) lines += at[i] == '\n';
    m->lines = ir_allocate(m, lines, sizeof *m->lines);
    while (at) m->lines[m->count++] = strsep(&at, "\n");
}

void ir_close(struct ir *m)
{
    for (struct ir_memory *next; m->memory; m->memory = next) {
        next = m->memory->next;
        free(m->memory);
    }
}

static bool write_or_fail(struct ir *m, struct slice module, void (*write)(struct ir *, FILE *, const void *), FILE *to,
                          const void *context)
{
    if (setjmp(m->failure)) return false;
    ir_open(m, module);
    write(m, to, context);
    return true;
}

enum core_err ir_rewrite(struct slice module, void (*write)(struct ir *m, FILE *to, const void *context),
                         const void *context, struct slice *text)
{
    struct ir m = {0};
    char *bytes = NULL;
    size_t size = 0;
    FILE *to = open_memstream(&bytes, &size);
    bool written = to && write_or_fail(&m, module, write, to, context);
    if (to && fclose(to)) written = false;
    ir_close(&m);
    if (written)
        *text = (struct slice){(const uint8_t *)bytes, size};
    else
        free(bytes);
    return written ? CORE_ERR_OK : CORE_ERR_NO_MEMORY;
}

bool ir_starts(const char *text, const char *start)
{
    return strncmp(text, start, strlen(start)) == 0;
}

bool ir_among(const char *word, const char *words)
{
    const size_t size = strlen(word);
    for (const char *at = words; size && (at = strstr(at, word)); at++)
        if ((at == words || at[-1] == ' ') && (!at[size] || at[size] == ' ')) return true;
    return false;
}

// ---- tokens ----

static bool is_in_word(char c)
{
    const bool is_letter = (c | 32) >= 'a' && (c | 32) <= 'z';
    return is_letter || (c >= '0' && c <= '9') || c == '_' || c == '.' || c == '$' || c == '-';
}

// Bytes in front of the opening quote, in a token that has one: a sigil, or the c of a string constant.
static size_t quote_prefix(const char *text)
{
    return *text && text[1] == '"' && strchr("@%!$c", *text);
}

size_t ir_token_size(const char *text)
{
    size_t size = quote_prefix(text);
    if (text[size] == '"') {  // LLVM writes a quote within a string as \22
        size += 1 + strcspn(text + size + 1, "\"");
        return size + (text[size] == '"');
    }
    if (*text == ';') return strcspn(text, "\n");
    const bool has_sigil = *text == '@' || *text == '%' || *text == '!' || *text == '#';
    if (!has_sigil && !is_in_word(*text)) return *text ? 1 : 0;
    for (size = 1; is_in_word(text[size]);) size++;
    return size + (!has_sigil && text[size] == ':');
}

// The first boundary of a token that isn't in front of `place`.
static const char *boundary_from(const char *text, const char *place)
{
    while (text < place) text += ir_token_size(text);
    return text;
}

// Most texts don't have these characters at all, so strstr finds the candidates, and only then are tokens counted.
const char *ir_find(const char *text, const char *tokens)
{
    const size_t size = strlen(tokens);
    for (const char *candidate; (candidate = strstr(text, tokens));) {
        text = boundary_from(text, candidate);
        if (text > candidate) continue;
        if (boundary_from(text, candidate + size) == candidate + size) return candidate;
        text += ir_token_size(text);
    }
    return NULL;
}

const char *ir_behind(const char *text, const char *tokens)
{
    const char *found = ir_find(text, tokens);
    return found ? found + strlen(tokens) : NULL;
}

bool ir_has_word(const char *text, const char *words)
{
    char word[32];
    for (size_t size; *words; words += size + strspn(words + size, " ")) {
        size = strcspn(words, " ");
        check(size < sizeof word);
        *(char *)mempcpy(word, words, size) = 0;
        if (ir_find(text, word)) return true;
    }
    return false;
}

const char *ir_next_name(const char *text, char sigil)
{
    for (const char *candidate; (candidate = strchr(text, sigil));) {
        text = boundary_from(text, candidate);
        if (text == candidate) return text;
    }
    return NULL;
}

char *ir_name(struct ir *m, const char *text)
{
    return ir_format(m, "%.*s", (int)ir_token_size(text), text);
}

bool ir_string_has(const char *text, const char *part)
{
    return text && memmem(text, ir_token_size(text), part, strlen(part));
}

size_t ir_decode(const char *text, char *bytes)
{
    const char *quote = text + quote_prefix(text);
    size_t size = 0;
    if (*quote != '"') {
        size = ir_token_size(text) - 1;
        memcpy(bytes, text + 1, size);
        return size;
    }
    for (const char *at = quote + 1; *at && *at != '"';) {
        if (*at != '\\') {
            bytes[size++] = *at++;
        } else if (at[1] == '\\') {
            bytes[size++] = '\\';
            at += 2;
        } else {
            bytes[size++] = (char)strtoul((char[]){at[1], at[2], 0}, NULL, 16);
            at += 3;
        }
    }
    return size;
}

char *ir_decoded(struct ir *m, const char *text)
{
    char *bytes = ir_allocate(m, ir_token_size(text) + 1, 1);
    (void)ir_decode(text, bytes);
    return bytes;
}

const char *ir_identifier(struct ir *m, const char *name)
{
    char *mangled = ir_decoded(m, name), *identifier;
    if (!ir_starts(mangled, "_Z")) return mangled;
    const bool is_static = mangled[2] == 'L';
    const long size = strtol(mangled + 2 + is_static, &identifier, 10);
    return size > 0 ? ir_format(m, "%.*s", (int)size, identifier) : mangled;
}

const char *ir_intrinsic(struct ir *m, const char *name)
{
    static const char prefix[] = "@llvm.";
    if (!ir_starts(name, prefix)) return "";
    name += strlen(prefix);
    return ir_format(m, "%.*s", (int)strcspn(name, "."), name);
}

// The module has "!llvm.ident = !{!7}" and then a line such as !7 = !{!"Debian clang version 19.1.4"}.
uint32_t ir_clang_version(const char *module)
{
    static const char words[] = "clang version ";
    char definition[48];
    const char *node = ir_behind(module, "!llvm.ident = !{");
    if (!node) return 0;
    snprintf(definition, sizeof definition, "\n%.*s = !{", (int)ir_token_size(node), node);
    const char *string = ir_behind(node, definition);
    return ir_string_has(string, words) ? (uint32_t)strtoul(strstr(string, words) + strlen(words), NULL, 10) : 0;
}

// ---- lines ----

// The name that a line defines or declares, and its bytes; NULL: there is none.
static const char *defined_name(const char *line, size_t *size)
{
    const bool is_function = ir_starts(line, "define ") || ir_starts(line, "declare ");
    const char *name = is_function ? ir_next_name(line, '@') : *line && strchr("@%!", *line) ? line : NULL;
    if (name) *size = ir_token_size(name);
    return name;
}

// Its place in the index, which has the numbers of lines from 1 on.
static uint32_t *index_place(const struct ir *m, const char *name, size_t size)
{
    uint32_t hash = 0;
    for (size_t k = 0; k < size; k++) hash = (hash ^ (uint8_t)name[k]) * 16777619u;
    for (;; hash++) {
        uint32_t *place = &m->index[hash % m->index_size];
        size_t other_size = 0;
        const char *other = *place ? defined_name(m->lines[*place - 1], &other_size) : NULL;
        if (!other || (other_size == size && memcmp(other, name, size) == 0)) return place;
    }
}

void ir_index(struct ir *m)
{
    m->index_size = 2 * m->count + 1;
    m->index = ir_allocate(m, m->index_size, sizeof *m->index);
    for (uint32_t i = m->count; i-- > 0;) {
        size_t size;
        const char *name = defined_name(m->lines[i], &size);
        if (name) *index_place(m, name, size) = i + 1;
    }
}

int ir_line_of(const struct ir *m, const char *name)
{
    return (int)*index_place(m, name, strlen(name)) - 1;
}

const char *ir_definition(const struct ir *m, const char *name)
{
    const size_t size = strlen(name);
    const uint32_t known = m->index ? (uint32_t)ir_line_of(m, name) : 0;
    for (uint32_t i = known; i < m->count && (!m->index || i == known); i++)
        if (strncmp(m->lines[i], name, size) == 0 && ir_starts(m->lines[i] + size, " = "))
            return m->lines[i] + size + 3;
    return NULL;
}

int ir_function(const struct ir *m, const char *keyword, const char *name)
{
    const uint32_t known = m->index ? (uint32_t)ir_line_of(m, name) : 0;
    for (uint32_t i = known; i < m->count && (!m->index || i == known); i++) {
        const char *at = ir_starts(m->lines[i], keyword) ? ir_next_name(m->lines[i], '@') : NULL;
        if (at && ir_starts(at, name) && at[strlen(name)] == '(') return (int)i;
    }
    return -1;
}

uint32_t ir_function_end(const struct ir *m, uint32_t first)
{
    while (first + 1 < m->count && m->lines[first][0] != '}') first++;
    return first;
}

size_t ir_span(const char *text, const char *stops)
{
    int depth = 0;
    bool quoted = false;
    size_t at = 0;
    for (; text[at]; at++) {
        quoted ^= text[at] == '"';
        if (quoted) continue;
        if (!depth && strchr(stops, text[at])) break;
        depth += (strchr("([{<", text[at]) != NULL) - (strchr(")]}>", text[at]) != NULL);
        if (depth < 0) break;
    }
    return at;
}

uint32_t ir_split(struct ir *m, const char *text, char ***items)
{
    uint32_t count = 0, most = 1;
    for (const char *at = text; *at; at++) most += *at == ',';
    *items = ir_allocate(m, most, sizeof **items);
    for (bool more = true; more; text++) {
        text += strspn(text, " ");
        const size_t span = ir_span(text, ",");
        size_t size = span;
        while (size && text[size - 1] == ' ') size--;
        if (size) (*items)[count++] = ir_format(m, "%.*s", (int)size, text);
        text += span;
        more = *text == ',';
    }
    return count;
}

char *ir_word(struct ir *m, const char **text)
{
    char *word = ir_format(m, "%.*s", (int)ir_span(*text, " ,"), *text);
    *text += strlen(word);
    *text += strspn(*text, " ,");
    return word;
}

// ---- instructions ----

static const char flag_words[] = "nsw nuw nusw exact disjoint nneg samesign inbounds volatile atomic weak fastcc "
                                 "nnan ninf nsz arcp contract afn reassoc fast";
static const char cast_words[] =
    "zext sext trunc bitcast sitofp uitofp fptosi fptoui fpext fptrunc ptrtoint inttoptr addrspacecast";
static const char binary_words[] =
    "add sub mul udiv sdiv urem srem shl lshr ashr and or xor fadd fsub fmul fdiv frem icmp fcmp";

// With its address space, or its parameters if it is a typed pointer to a function.
static const char *read_type(struct ir *m, const char **text)
{
    const char *type = ir_word(m, text);
    while (ir_starts(*text, "addrspace(") || **text == '(') type = ir_format(m, "%s %s", type, ir_word(m, text));
    return type;
}

// "TYPE attributes VALUE", or without a type if that is given. Returns what follows.
static const char *read_operand(struct ir *m, struct ir_instruction *i, const char *type, const char *text)
{
    struct ir_operand *o = &i->operands[i->count++];
    o->type = type ? type : read_type(m, &text);
    for (const char *word; *(o->text = word = ir_word(m, &text)) >= 'a' && *word <= 'z' && *text;) {
        if (ir_among(word, "true false null undef poison zeroinitializer")) break;
        if (strcmp(word, "align") == 0) o->alignment = strtoull(ir_word(m, &text), NULL, 10);
        if (*text != '(' && !ir_among(word, "getelementptr icmp") && !ir_among(word, binary_words)) continue;
        while (*text && *word != '(') o->text = ir_format(m, "%s %s", o->text, word = ir_word(m, &text));
        break;
    }
    return text;
}

static void read_call(struct ir *m, struct ir_instruction *i, const char *text)
{
    char **items;
    for (bool found = false; !found && *text;) {
        const char *rest = text, *word = read_type(m, &rest);
        found = *word == '@' || strcmp(word, "asm") == 0 || (*word == '%' && word[ir_span(word, "( ")] == '(') ||
                ir_starts(word, "bitcast ");
        if (!found) i->type = word, text = rest;
    }
    i->detail = ir_starts(text, "asm ") ? "asm" : *text ? ir_name(m, text) : "";
    text += ir_span(text, "(");
    const uint32_t count = *text ? ir_split(m, text + 1, &items) : 0;
    i->operands = ir_allocate(m, count, sizeof *i->operands);
    for (uint32_t k = 0; k < count; k++) (void)read_operand(m, i, NULL, items[k]);
}

static void add_target(struct ir *m, struct ir_instruction *i, const char *text, const char *value)
{
    const char *label = ir_behind(text, "label ");
    if (!label) ir_fail(m, "this branch");
    i->targets[i->target_count++] = (struct ir_operand){.text = value, .label = ir_name(m, label)};
}

// A switch has a further line for each case.
static void read_branch(struct ir *m, struct ir_instruction *i, char **items, uint32_t count, uint32_t line)
{
    uint32_t cases = 0;
    while (*i->op == 's' && line + 1 + cases < m->count && !ir_starts(m->lines[line + 1 + cases], "  ]")) cases++;
    i->targets = ir_allocate(m, cases + 2, sizeof *i->targets);
    if (count > 1) (void)read_operand(m, i, NULL, items[0]);
    add_target(m, i, items[count - 1], NULL);
    if (count == 3) add_target(m, i, items[1], "true");
    while (cases--) {
        const char *text = m->lines[++line];
        text += strspn(text, " ");
        (void)ir_word(m, &text);
        const char *value = ir_word(m, &text);
        add_target(m, i, text, value);
    }
}

static void read_phi(struct ir *m, struct ir_instruction *i, char **items, uint32_t count)
{
    const char *first = items[0];
    i->type = read_type(m, &first);
    for (uint32_t k = 0; k < count; k++) {
        char **pair;
        if (ir_split(m, (k ? items[k] : first) + 1, &pair) != 2) ir_fail(m, "this phi");
        (void)read_operand(m, i, i->type, pair[0]);
        i->operands[k].label = pair[1];
    }
}

// `like`, with as many elements as `type` has if that is a vector.
static const char *shaped_as(struct ir *m, const char *type, const char *like)
{
    return *type == '<' ? ir_format(m, "<%lu x %s>", strtoul(type + 1, NULL, 10), like) : like;
}

static const char *type_of_value(struct ir *m, const struct ir_instruction *i)
{
    const char *type = i->operands[0].type;
    if (ir_among(i->op, "icmp fcmp")) return shaped_as(m, type, "i1");
    if (ir_among(i->op, "select atomicrmw")) return i->operands[1].type;
    if (ir_among(i->op, "cmpxchg")) return ir_format(m, "{ %s, i1 }", i->operands[1].type);
    if (ir_among(i->op, "extractelement")) return ir_inner(m, type, 0);
    if (ir_among(i->op, "shufflevector")) return shaped_as(m, i->operands[2].type, ir_inner(m, type, 0));
    return type;
}

static void read_operands(struct ir *m, struct ir_instruction *i, char **items, uint32_t count)
{
    const bool begins_with_type = ir_among(i->op, "alloca getelementptr load");
    const char *first = items[0], *type = NULL;
    if (ir_among(i->op, "icmp fcmp atomicrmw")) i->detail = ir_word(m, &first);
    if (begins_with_type) i->detail = first;
    if (ir_among(i->op, "alloca load")) type = *i->op == 'l' ? first : "ptr";
    for (uint32_t k = begins_with_type; k < count; k++) {
        const char *item = k ? items[k] : first;
        if (ir_starts(item, "align ")) {
            if (i->count) i->operands[*i->op == 's'].alignment = strtoull(item + strlen("align "), NULL, 10);
        } else if (ir_starts(item, "addrspace(")) {
            type = ir_format(m, "ptr %s", item);
        } else if (k && ir_among(i->op, "extractvalue")) {
            type = ir_inner(m, type ? type : i->operands[0].type, strtoull(item, NULL, 10));
        } else if (k < 2 || !ir_among(i->op, "insertvalue")) {
            item = read_operand(m, i, k && ir_among(i->op, binary_words) ? i->operands[0].type : NULL, item);
            if (ir_among(i->op, cast_words) && ir_starts(item, "to ")) type = item + strlen("to ");
        }
    }
    if (*i->name) i->type = type ? type : i->count ? type_of_value(m, i) : "void";
}

struct ir_instruction ir_instruction(struct ir *m, uint32_t line)
{
    struct ir_instruction i = {.op = "", .name = "", .type = "void", .flags = "", .detail = ""};
    const char *text = m->lines[line];
    char **items;
    if (*text && !strchr(" ;}", *text) && text[ir_span(text, " :")] == ':')
        i.op = "label", i.name = ir_format(m, "%%%.*s", (int)ir_span(text, ":"), text);
    if (!ir_starts(text, "  ") || strchr(" ];", text[2])) return i;
    text += 2;
    if (*text == '%') i.name = ir_word(m, &text), (void)ir_word(m, &text);
    i.op = ir_word(m, &text);
    if (ir_among(i.op, "tail notail musttail")) i.op = ir_word(m, &text);
    for (const char *rest = text, *word; ir_among(word = ir_word(m, &rest), flag_words); text = rest)
        i.flags = ir_format(m, "%s %s", i.flags, word);
    if (ir_among(i.op, "call")) return read_call(m, &i, text), i;
    uint32_t count = ir_split(m, text, &items);
    while (count && items[count - 1][0] == '!') count--;
    i.operands = ir_allocate(m, count + 2, sizeof *i.operands);
    if (!count || ir_among(i.op, "fence") || (ir_among(i.op, "ret") && ir_starts(text, "void"))) return i;
    if (ir_among(i.op, "br switch"))
        read_branch(m, &i, items, count, line);
    else
        (ir_among(i.op, "phi") ? read_phi : read_operands)(m, &i, items, count);
    return i;
}

// ---- types ----

static const char *unnamed_type(struct ir *m, const char *type)
{
    const char *definition = *type == '%' ? ir_definition(m, type) : NULL;
    return definition ? definition + strlen("type ") : type;
}

static bool is_sequence(const char *type)
{
    return *type == '[' || (*type == '<' && type[1] != '{');
}

const char *ir_inner(struct ir *m, const char *type, uint64_t index)
{
    char **fields;
    type = unnamed_type(m, type);
    const char *element = is_sequence(type) ? ir_behind(type, " x ") : NULL;
    if (element) return ir_format(m, "%.*s", (int)ir_span(element, ""), element);
    if (!ir_starts(type + (*type == '<'), "{") || index >= ir_split(m, ir_behind(type, "{"), &fields))
        ir_fail(m, "the type %.60s", type);
    return fields[index];
}

bool ir_is_struct(struct ir *m, const char *type)
{
    type = unnamed_type(m, type);
    return type[*type == '<'] == '{';
}

static uint64_t measure(struct ir *m, const char *type, uint64_t *alignment);

// Returns the offset of the field, or the struct's size if it has no such field.
static uint64_t measure_struct(struct ir *m, const char *type, uint64_t field, uint64_t *alignment)
{
    char **fields;
    const uint32_t count = ir_split(m, ir_behind(type, "{"), &fields);
    uint64_t size = 0, own;
    *alignment = 1;
    for (uint32_t i = 0; i < count; i++) {
        const uint64_t bytes = measure(m, fields[i], &own);
        if (*type == '<') own = 1;
        size = (size + own - 1) / own * own;
        if (i == field) return size;
        size += bytes;
        if (own > *alignment) *alignment = own;
    }
    return (size + *alignment - 1) / *alignment * *alignment;
}

uint64_t ir_offset(struct ir *m, const char *type, uint64_t field)
{
    uint64_t alignment;
    return measure_struct(m, unnamed_type(m, type), field, &alignment);
}

static uint64_t measure(struct ir *m, const char *type, uint64_t *alignment)
{
    type = *type && type[strlen(type) - 1] == '*' ? "ptr" : unnamed_type(m, type);  // as Clang 14 writes it
    if (*type == '[') return strtoull(type + 1, NULL, 10) * measure(m, ir_inner(m, type, 0), alignment);
    if (is_sequence(type)) {  // a vector is aligned to a power of 2 that holds it
        const uint64_t size = strtoull(type + 1, NULL, 10) * measure(m, ir_inner(m, type, 0), alignment);
        while (*alignment < size) *alignment *= 2;
        return *alignment;
    }
    if (ir_is_struct(m, type)) return measure_struct(m, type, UINT64_MAX, alignment);
    *alignment = ir_among(type, "i1 i8")            ? 1
                 : ir_among(type, "i16")            ? 2
                 : ir_among(type, "i32 float")      ? 4
                 : ir_among(type, "i64 double ptr") ? 8
                 : ir_among(type, "i128")           ? 16
                                                    : 0;
    if (!*alignment) ir_fail(m, "the type %.60s", type);
    return *alignment;
}

uint64_t ir_size(struct ir *m, const char *type)
{
    uint64_t alignment;
    return measure(m, type, &alignment);
}
