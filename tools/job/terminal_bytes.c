#include "tools/job/terminal_bytes.h"

#include <string.h>

void terminal_keys_filter(enum terminal_keys *state, struct slice typed, struct writer *out)
{
    for (size_t i = 0; i < typed.size && *state != KEYS_LEFT; i++) {
        const uint8_t key = typed.data[i];
        if (*state == KEYS_AT_LINE_START && key == '~') {
            *state = KEYS_AFTER_TILDE;
        } else if (*state == KEYS_AFTER_TILDE && key == '.') {
            *state = KEYS_LEFT;
        } else {
            if (*state == KEYS_AFTER_TILDE && key != '~') write_u8(out, '~');
            write_u8(out, key);
            *state = key == '\r' || key == '\n' ? KEYS_AT_LINE_START : KEYS_IN_LINE;
        }
    }
}

void terminal_screen_follow(struct terminal_screen *screen, struct slice output)
{
    static const char sequence[] = "\033[?1049";  // and then h for the alternate screen, or l for the normal one
    for (size_t i = 0; i < output.size; i++) {
        const uint8_t byte = output.data[i];
        const bool is_complete = screen->matched == strlen(sequence);
        if (is_complete && (byte == 'h' || byte == 'l')) screen->is_alternate = byte == 'h';
        if (!is_complete && byte == sequence[screen->matched])
            screen->matched++;
        else
            screen->matched = byte == sequence[0];
    }
}
