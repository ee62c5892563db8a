#include "hip/user/compiler/defaults.h"

#include <stdlib.h>
#include <string.h>

#include "hip/user/compiler/tokens.h"
#include "hip/user/formats/launch.h"

// The first place in front of `end` where a token of C++ begins with `start`; NULL: there is none. It never lies in a
// string, or in the middle of a name.
static const char *find_token(const char *text, const char *end, const char *start)
{
    while (text < end && !ir_starts(text, start)) text += tokens_measure(text);
    return text < end ? text : NULL;
}

// Whether Clang's heading, such as "(anonymous namespace)::k:", names the instance.
static bool names_instance(const char *heading, const char *instance)
{
    static const char anonymous[] = "(anonymous namespace)::";
    for (instance += strlen("::"); *instance && *instance != '<'; instance++, heading++) {
        while (ir_starts(heading, anonymous)) heading += strlen(anonymous);
        if (*heading != *instance) return false;
    }
    return ir_starts(heading, ":\n");
}

// The kernel's head, which begins with `start`; NULL: there is none. A namespace or a class may have another function
// of that name, and a local variable the same heading. A kernel in a namespace that is printed whole has no heading.
static const char *find_head(const char *printed, const char *instance, const char *start)
{
    static const char heading[] = "Printing ";
    const char *end = printed + strlen(printed);
    for (const char *at = find_token(printed, end, heading), *next; at; at = next) {
        at += strlen(heading);
        next = find_token(at, end, heading);
        const char *head = names_instance(at, instance) ? find_token(at, next ? next : end, start) : NULL;
        if (head) return head;
    }
    return find_token(printed, end, start);
}

static void read_default(struct kernel_parameter *p, const char *text)
{
    char number[64];
    size_t size = strcspn(text, ",)");
    while (size && strchr("ULF", text[size - 1])) size--;
    snprintf(number, sizeof number, "%.*s", (int)size, text);
    p->has_default = kernel_number_read(number, p->type, &p->default_bits);
    if (!p->has_default) p->default_bits = 0;
    // `double x = 0.1f` is printed with the digits that tell floats apart.
    const bool is_widened = p->has_default && p->type == KERNEL_F64 && text[size] == 'F';
    if (is_widened) memcpy(&p->default_bits, &(double){strtof(number, NULL)}, sizeof(double));
}

void kernel_defaults_read(struct kernel_signature *s, const char *instance, const char *printed)
{
    char key[KERNEL_NAME_SIZE + 32];
    snprintf(key, sizeof key, "void %s(", s->name);
    const char *head = find_head(printed, instance, key);
    for (struct kernel_parameter *p = s->parameters; head && p < s->parameters + s->count; p++) {
        snprintf(key, sizeof key, " %.63s = ", p->name);
        const char *at = find_token(head, head + strcspn(head, "\n"), key);
        if (at && !p->pointer && !p->symbol && !p->size) read_default(p, at + strlen(key));
    }
}
