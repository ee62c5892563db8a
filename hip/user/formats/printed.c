#include "hip/user/formats/printed.h"

#include <stdlib.h>
#include <string.h>

enum { VALUES_MAX = 32, WIDTH_MAX = 4096 };

struct record {
    const uint64_t *values;
    uint32_t count, taken;
    uint64_t strings;
    const char *text, *end;  // the next one
};

static const char *take_text(struct record *r)
{
    const char *text = r->text, *nul = text < r->end ? memchr(text, 0, (size_t)(r->end - text)) : NULL;
    if (nul) r->text += (nul - text) / 8 * 8 + 8;
    return nul ? text : "";
}

// A value that is missing is 0.
static uint64_t take_value(struct record *r, const char **text)
{
    const bool exists = r->taken < r->count;
    *text = exists && r->strings >> r->taken & 1 ? take_text(r) : "(?)";
    return exists ? r->values[r->taken++] : 0;
}

// A width or a precision.
static int take_size(struct record *r, const char **at)
{
    const char *text;
    char *end;
    long size = strtol(*at, &end, 10);
    if (**at == '*') size = (int)take_value(r, &text), end++;
    *at = end;
    return (int)(size > WIDTH_MAX ? WIDTH_MAX : size < -WIDTH_MAX ? -WIDTH_MAX : size);
}

#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wformat-nonliteral"  // it is made of checked parts
// `at`: behind the %. Returns the place behind the conversion.
static const char *print_conversion(FILE *to, struct record *r, const char *at)
{
    char form[24];
    const char *flags = at, *text;
    const int flag_count = (int)strspn(at, "-+ #0");
    at += flag_count;
    const int width = take_size(r, &at), precision = *at == '.' ? (at++, take_size(r, &at)) : -1;
    const size_t length = strspn(at, "hlLjzt");
    const int unused = !length ? 32 : *at != 'h' ? 0 : length == 1 ? 48 : 56;
    const char letter = at[length];
    if (!letter || !strchr("diouxXcspfFeEgGaA", letter)) return fputc('%', to), at + length + (letter == '%');
    const uint64_t bits = take_value(r, &text);
    double real;
    memcpy(&real, &bits, sizeof real);
    snprintf(form, sizeof form, "%%%.*s*.*%s%c", flag_count < 8 ? flag_count : 8, flags,
             strchr("diouxX", letter) ? "ll" : "", letter);
    if (strchr("di", letter))
        fprintf(to, form, width, precision, (long long)(bits << unused) >> unused);
    else if (strchr("ouxX", letter))
        fprintf(to, form, width, precision, (unsigned long long)(bits << unused >> unused));
    else if (letter == 'c')
        fprintf(to, form, width, -1, (int)bits);
    else if (letter == 's')
        fprintf(to, form, width, precision, bits ? text : "(null)");
    else if (letter == 'p')
        fprintf(to, form, width, -1, (void *)(uintptr_t)bits);
    else
        fprintf(to, form, width, precision,
                real != real ? __builtin_nan("") : real);  // a NaN's sign depends on the device
    return at + length + 1;
}
#pragma GCC diagnostic pop

static void print_record(FILE *to, const uint64_t *words)
{
    struct record r = {.values = words + MYCEL_PRINTED_HEAD, .count = (uint32_t)words[0], .strings = words[2]};
    r.text = (const char *)(r.values + r.count);
    r.end = (const char *)(words + (words[0] >> 32));
    for (const char *at = take_text(&r); *at;) {
        if (*at == '%')
            at = print_conversion(to, &r, at + 1);
        else
            fputc(*at++, to);
    }
}

// One thread's records lie in the order in which it has printed them.
static int by_thread(const void *a, const void *b)
{
    const uint64_t *x = *(const uint64_t *const *)a, *y = *(const uint64_t *const *)b;
    return x[1] != y[1] ? (x[1] > y[1]) - (x[1] < y[1]) : (x > y) - (x < y);
}

enum core_err kernel_printed_write(FILE *to, const uint64_t *words, size_t size)
{
    const uint64_t **records = malloc((size + 1) * sizeof *records);
    size_t count = 0;
    if (!records) return CORE_ERR_NO_MEMORY;
    for (size_t at = 0; at < size; at += words[at] >> 32) {
        while (at + 1 < size && !words[at]) at++;  // a failed assert has stopped the core that had asked for these
        const uint64_t length = words[at] >> 32, values = (uint32_t)words[at];
        if (values > VALUES_MAX || length <= MYCEL_PRINTED_HEAD + values || length > size - at) break;
        records[count++] = words + at;
    }
    qsort(records, count, sizeof *records, by_thread);
    for (size_t i = 0; i < count; i++) print_record(to, records[i]);
    free(records);
    return CORE_ERR_OK;
}

int kernel_printed_parameter(const struct kernel_signature *s)
{
    for (uint32_t i = 0; i < s->count; i++)
        if (strcmp(s->parameters[i].name, KERNEL_PRINTED_NAME) == 0) return (int)i;
    return -1;
}
