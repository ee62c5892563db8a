// Respelling of the constructs that nvcc takes and Clang doesn't:
//
//   k << <a, b >> > (x)                 k <<< a, b >>> (x)
//   k<<<{a, b}, {c, d}>>>(x)            k<<<dim3{a, b}, dim3{c, d}>>>(x)
//   T (*rows)[n] = (T (*)[n])p          T (*rows)[n] = (__typeof__(rows))p; Clang takes the two types as different
//   int A::f() {                        int __host__ __device__ A::f() {, if another declaration of it has both
//   asm("..." : "=f"(x))                asm(""), in the device's pass only. A kernel that reaches it is refused
//   1u << 32                            as in mycel_shifts.h; Clang would fold it to any number
//
// Only a file that doesn't compile as it is, or has such a shift, gets here. Clang reads the copies under the
// originals' names, and no line moves.
#include "tools/cc/cc.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "hip/user/compiler/tokens.h"
#include "hip/user/compiler/whole.h"

enum { MARGIN = 8 };  // empty tokens in front and behind, so that a pattern needs no check of bounds

// Each sign is one token.
struct piece {
    const char *text;
    size_t size;
    const char *prefix;        // is written in front of it, or NULL
    const struct piece *name;  // the type of this variable is written in front of it, or NULL
    bool is_dropped;
};

static const char *skip_space(const char *at)
{
    for (const char *end;;) {
        if (isspace((unsigned char)*at) || *at == '\\')
            at++;
        else if (at[0] == '/' && at[1] == '/')
            at = strchrnul(at, '\n');
        else if (at[0] == '/' && at[1] == '*' && (end = strstr(at + 2, "*/")))
            at = end + 2;
        else
            return at;
    }
}

// Returns their number. `all` may be NULL.
static size_t split(const char *text, struct piece *all)
{
    size_t count = 0;
    for (size_t size; *(text = skip_space(text)); text += size, count++) {
        size = strchr("<-:", *text) ? 1 : tokens_measure(text);
        if (all) all[count] = (struct piece){.text = text, .size = size};
    }
    return count;
}

// Whether the tokens from `p` on are these signs.
static bool are(const struct piece *p, const char *signs)
{
    for (; *signs; p++, signs++)
        if (p->size != 1 || *p->text != *signs) return false;
    return true;
}

static bool is_word(const struct piece *p, const char *patterns)
{
    return p->size && cc_start_fits(p->text, p->size, patterns);
}

static int nesting(const struct piece *p)
{
    return p->size != 1 ? 0 : strchr("([{", *p->text) ? 1 : strchr(")]}", *p->text) ? -1 : 0;
}

// The token behind this one, or behind the bracket that closes it.
static struct piece *skip(struct piece *p)
{
    int depth = 0;
    do depth += nesting(p);
    while (p->size && (p++, depth > 0));
    return p;
}

static struct piece *skip_dimensions(struct piece *p)
{
    while (are(p, "[")) p = skip(p);
    return p;
}

static bool join_three(struct piece *p, const char *joined)
{
    if (p[2].text == p->text + 2) return false;
    p->prefix = joined;
    return p[0].is_dropped = p[1].is_dropped = p[2].is_dropped = true;
}

static bool respell_launch(struct piece *open)
{
    if (!are(open, "<<<") || is_word(open - 1, "operator")) return false;
    struct piece *close = open + 3;
    while (close->size && !are(close, ";") && nesting(close) >= 0 && (!are(close, ">>>") || are(close + 3, ">")))
        close = skip(close);
    if (!are(close, ">>>")) return false;
    bool changed = join_three(open, "<<<");
    changed |= join_three(close, ">>>");
    for (struct piece *p = open + 3; p < close; p = skip(p))
        if (are(p, "{") && (p == open + 3 || are(p - 1, ","))) p->prefix = "dim3", changed = true;
    return changed;
}

// `name` is declared as (*name)[n] = CAST, or assigned as name = CAST.
static bool respell_cast(struct piece *name)
{
    if (!name->size || !(isalpha((unsigned char)*name->text) || *name->text == '_')) return false;
    const bool is_declared = are(name + 1, ")[") && (are(name - 2, "(*") || is_word(name - 1, "const __restrict*"));
    const bool is_plain = !are(name - 1, ".") && !are(name - 1, ">") && !are(name - 1, "*") && !are(name - 1, ":");
    struct piece *equals = is_declared ? skip_dimensions(name + 2) : name + 1;
    if (!are(equals, "=") || (!is_declared && !is_plain)) return false;
    const bool is_named = is_word(equals + 1, "static_cast reinterpret_cast") && are(equals + 2, "<");
    if (!is_named && !are(equals + 1, "(")) return false;
    struct piece *type = equals + 2 + is_named, *star = type;
    while (star->size && !nesting(star) && !are(star, ";")) star++;
    if (star == type || !are(star, "(*") || !are(skip(star), "[")) return false;
    struct piece *end = skip_dimensions(skip(star));
    if (!are(end, is_named ? ">" : ")")) return false;
    type->name = name;
    while (type < end) type++->is_dropped = true;
    return true;
}

// Assembly without a colon has no operands that Clang could refuse, and may be the name of a symbol.
static bool respell_assembly(struct piece *p)
{
    if (!is_word(p++, "asm __asm __asm__")) return false;
    while (is_word(p, "volatile __volatile __volatile__ inline __inline __inline__")) p++;
    if (!are(p, "(")) return false;
    struct piece *inner = p + 1;
    while (inner->size && nesting(inner) >= 0 && !are(inner, ":")) inner = skip(inner);
    if (are(inner, ":")) p->prefix = " " CC_ASSEMBLY;
    return p->prefix;
}

// The operand of `<<=` is no constant, so Clang doesn't fold that.
static bool respell_shift(struct piece *p)
{
    if (are(p + 2, "=")) return false;
    if (are(p, "<<")) p->prefix = "<< ::mycel_shifts::promote << ::mycel_shifts::mark() ";
    if (are(p, ">>")) p->prefix = ">> ::mycel_shifts::promote >> ::mycel_shifts::mark() ";
    return p->prefix;
}

// The first token of a declarator's name, such as A<T>::~A.
static struct piece *find_qualifiers(struct piece *name)
{
    if (are(name - 1, "~")) name--;
    while (are(name - 2, "::")) {
        name -= 3;
        for (int depth = 0; name->size && (depth += are(name, ">") - are(name, "<"), depth || are(name, "<"));) name--;
    }
    return name;
}

static bool mark_function(struct piece *name)
{
    find_qualifiers(name)->prefix = " __host__ __device__ ";
    return true;
}

// The text of one file, and its tokens.
struct split_file {
    const char *path, *text;
    struct piece *pieces;
};

// `places` are those of Clang's messages, as PATH:LINE:COLUMN. Their columns count the changes that were made so far.
static bool respell_places(const struct split_file *file, const struct cc_words *places,
                           bool (*respell)(struct piece *))
{
    bool changed = false;
    char place[PATH_MAX + 48];
    const char *line = file->text;
    size_t number = 1;
    ptrdiff_t added = 0;
    for (struct piece *p = file->pieces; p->size && places->count; p++) {
        for (const char *end; (end = memchr(line, '\n', (size_t)(p->text - line))); line = end + 1) {
            number++;
            added = 0;
        }
        if (p->prefix) added += (ptrdiff_t)strlen(p->prefix);
        if (p->name) added += (ptrdiff_t)(strlen("__typeof__()") + p->name->size);
        snprintf(place, sizeof place, "%s:%zu:%td", file->path, number, p->text - line + 1 + added);
        if (p->is_dropped)
            added -= (ptrdiff_t)p->size;
        else if (cc_contains(places, place))
            changed |= respell(p);
    }
    return changed;
}

// Overloads are found in the original, and shifts in a copy that has all other changes.
static bool respell_pieces(const struct split_file *file, const struct cc_source *s)
{
    bool changed = respell_places(file, &s->overloads, mark_function);
    for (struct piece *p = file->pieces; p->size; p++) {
        if (s->was_respelled) changed |= respell_launch(p) || respell_cast(p);
        if (s->hides_assembly) changed |= respell_assembly(p);
    }
    return respell_places(file, &s->wide_shifts, respell_shift) || changed;
}

static void write_pieces(FILE *to, const char *text, const struct piece *p)
{
    for (; p->size; text = p->text + p->size, p++) {
        fwrite(text, 1, (size_t)(p->text - text), to);
        if (p->prefix) fputs(p->prefix, to);
        if (p->name) fprintf(to, "__typeof__(%.*s)", (int)p->name->size, p->name->text);
        if (!p->is_dropped) fwrite(p->text, 1, p->size, to);
    }
    fputs(text, to);
}

// False: nothing changes, or the copy can't be written.
static bool respell_file(const char *path, const char *copy, const struct cc_source *s)
{
    struct slice bytes = {0};
    if (!cc_read(path, &bytes)) return false;
    const char *text = (const char *)bytes.data;
    struct piece *all = calloc(split(text, NULL) + 2 * (size_t)MARGIN, sizeof *all);
    bool changed =
        all && split(text, all + MARGIN) && respell_pieces(&(struct split_file){path, text, all + MARGIN}, s);
    FILE *to = changed ? fopen(copy, "we") : NULL;
    if (to) write_pieces(to, text, all + MARGIN);
    changed = to && !ferror(to);
    if (to && fclose(to)) changed = false;
    free(all);
    cc_release(&bytes);
    return changed;
}

// Clang prints each header behind dots. Ours and those of the C++ library are left out.
static void list_headers(const struct cc_build *b, const struct cc_source *s, const char *pass, struct cc_words *paths)
{
    struct slice messages = {0};
    struct cc_words c = cc_clang(b, pass), lines = {0};
    cc_add_split(&c, "-w -E -H -o /dev/null", " ");
    cc_add_language(b, s, &c);
    cc_add_folders(b, &c);
    cc_add(&c, "%s", s->path);
    (void)cc_run(b, &c, NULL, &messages);
    cc_add_split(&lines, messages.data ? (const char *)messages.data : "", "\n");
    for (size_t i = 0; i < lines.count; i++) {
        const char *line = lines.all[i], *path = line + strspn(line, ".");
        if (path == line || *path++ != ' ' || strstr(path, b->tools.folder) || strstr(path, "/include/c++/")) continue;
        if (!cc_contains(paths, path)) cc_add(paths, "%s", path);
    }
    cc_free(&lines);
    cc_release(&messages);
}

// Finds the declarations that Clang takes as overloads of one for both sides, and those that it names with them.
static void list_overloads(const struct cc_build *b, const struct cc_source *s, struct cc_words *places)
{
    struct slice messages = {0};
    struct cc_words c = cc_clang(b, WHOLE_LANGUAGE " --cuda-host-only"), lines = {0};
    cc_add_split(&c, "-w -fsyntax-only -ferror-limit=0 -fno-caret-diagnostics", " ");
    cc_add_language(b, s, &c);
    cc_add_folders(b, &c);
    cc_add(&c, "%s", s->path);
    (void)cc_run(b, &c, NULL, &messages);
    cc_add_split(&lines, messages.data ? (const char *)messages.data : "", "\n");
    bool is_overload = false;
    for (size_t i = 0; i < lines.count; i++) {
        const char *line = lines.all[i], *end = strstr(line, ": error: ");
        if (end) is_overload = strstr(end, " cannot overload ") && strstr(end, "__host__ __device__ function");
        if (!end) end = strstr(line, ": note: previous declaration is here");
        if (end && is_overload) cc_add(places, "%.*s", (int)(end - line), line);
    }
    cc_free(&lines);
    cc_release(&messages);
}

enum { DEVICE_PASS_SIZE = sizeof WHOLE_LANGUAGE + sizeof WHOLE_DEVICE + 32 };

static void name_device_pass(const struct cc_build *b, const struct cc_source *s, char pass[DEVICE_PASS_SIZE])
{
    snprintf(pass, DEVICE_PASS_SIZE, WHOLE_LANGUAGE " " WHOLE_DEVICE " -D%s=%u",
             s->language == CC_HIP ? "__HIP_DEVICE_COMPILE__" : "__CUDA_ARCH__", cc_flags_arch(&b->flags));
}

// Writes all copies anew. False: there are none.
static bool write_copies(const struct cc_build *b, struct cc_source *s)
{
    struct cc_words paths = {0};
    char copy[PATH_MAX], device[DEVICE_PASS_SIZE];
    cc_free(&s->respelled);
    cc_add(&paths, "%s", s->path);
    list_headers(b, s, s->language == CC_CXX ? "-x c++" : WHOLE_LANGUAGE " --cuda-host-only", &paths);
    name_device_pass(b, s, device);
    if (s->hides_assembly || s->wide_shifts.count) list_headers(b, s, device, &paths);
    for (size_t i = 0; i < paths.count; i++) {
        snprintf(copy, sizeof copy, "%s/respelled-%zu", b->tools.folder, i);
        if (!respell_file(paths.all[i], copy, s)) continue;
        cc_add_split(&s->respelled, "-Xclang -remap-file -Xclang", " ");
        cc_add(&s->respelled, "%s;%s", paths.all[i], copy);
    }
    cc_free(&paths);
    if (!s->respelled.count) return false;
    if (s->hides_assembly) cc_add(&s->respelled, "-D" CC_ASSEMBLY "(...)=(__VA_ARGS__)");
    if (s->wide_shifts.count) cc_add_split(&s->respelled, "-include mycel_shifts.h", " ");
    return true;
}

bool cc_respell(const struct cc_build *b, struct cc_source *s)
{
    if (s->was_respelled || s->language == CC_C) return false;
    s->was_respelled = true;
    cc_free(&s->respelled);
    if (s->language >= CC_CUDA) list_overloads(b, s, &s->overloads);
    return write_copies(b, s);
}

bool cc_respell_assembly(const struct cc_build *b, struct cc_source *s, const char *messages)
{
    const bool is_refused = strstr(messages, " in asm") || strstr(messages, " inline as");
    if (s->hides_assembly || !is_refused) return false;
    s->hides_assembly = true;
    return write_copies(b, s);
}

// Whether a macro has made a string of a respelled shift, which the program might print, or an #if computes one.
static bool misuses_shift(const struct cc_build *b, const struct cc_source *s, const char *pass)
{
    static const char mark[] = "::mycel_shifts::";
    struct slice text = {0}, messages = {0};
    struct cc_words c = cc_clang(b, pass);
    cc_add_split(&c, "-w -E -P -o -", " ");
    cc_add_language(b, s, &c);
    cc_add_folders(b, &c);
    cc_add(&c, "%s", s->path);
    const bool is_accepted = cc_run(b, &c, &text, &messages);
    const char *at = is_accepted ? (const char *)text.data : "";
    bool quotes = false;
    for (size_t size; !quotes && *(at = skip_space(at)); at += size) {
        size = tokens_measure(at);
        quotes = memmem(at, size, mark, strlen(mark));
    }
    cc_release(&text);
    cc_release(&messages);
    return quotes || !is_accepted;
}

// In a macro, the sign stands at the place of one of the notes.
bool cc_respell_shifts(const struct cc_build *b, struct cc_source *s, const char *messages)
{
    struct cc_words lines = {0};
    cc_free(&s->wide_shifts);
    cc_add_split(&lines, messages, "\n");
    for (size_t i = 0; i < lines.count; i++) {
        const char *line = lines.all[i], *end = strstr(line, ": " CC_SHIFT_WARNING);
        if (!end) end = strstr(line, ": note: expanded from ");
        if (end) cc_add(&s->wide_shifts, "%.*s", (int)(end - line), line);
    }
    cc_free(&lines);
    if (!write_copies(b, s) || !s->wide_shifts.count) return false;
    char device[DEVICE_PASS_SIZE];
    name_device_pass(b, s, device);
    const bool is_misused = misuses_shift(b, s, device) || misuses_shift(b, s, WHOLE_LANGUAGE " --cuda-host-only");
    return !is_misused || cc_respell_shifts(b, s, "");
}
