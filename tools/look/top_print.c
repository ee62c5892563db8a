// The views of `top` as plain text, for `top --once` and pipes.
#include <stdio.h>
#include <stdlib.h>

#include "tools/look/top.h"

static void print_lines(const struct top_lines *l, uint32_t width, const struct output *out)
{
    for (uint32_t i = 0; i < l->count; i++) {
        char line[TOP_LINE_SIZE];
        const char *end = top_fit(line, l->lines[i], width);
        for (const char *p = line; *p; p++) {  // without spaces at the end
            if (*p == TOP_MARK && p[1] && p++) continue;
            if (*p != ' ') end = p + 1;
        }
        for (const char *p = line; p < end; p++) {
            if (*p == TOP_MARK && p[1]) {
                const enum tint tint = (enum tint)(*++p - 1);
                fputs(tint == TINT_NONE ? output_plain(out) : output_tint(out, tint), stdout);
            } else {
                putchar((unsigned char)*p < 0x20 || *p == 0x7f ? '?' : *p);
            }
        }
        printf("%s\n", output_plain(out));
    }
}

void top_print(const struct top_data *d, const struct output *out)
{
    struct top_display display = {
        .width = output_columns(), .height = 1000, .utf8 = output_utf8(), .now_ms = d->answered_ms};
    struct top_lines header = {0};
    top_header(d, &display, &header);
    free(header.count ? header.lines[--header.count] : NULL);  // the tabs
    print_lines(&header, display.width, out);
    top_lines_free(&header);
    for (int tab = TOP_PEERS; tab < TOP_EVENTS; tab++) {
        struct top_lines view = {0};
        display.tab = (enum top_tab)tab;
        top_view(d, &display, &view);
        putchar('\n');
        print_lines(&view, display.width, out);
        top_lines_free(&view);
    }
}
