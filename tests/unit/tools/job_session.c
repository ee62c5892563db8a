// The frames and the terminal's bytes of a job's session.
#include <string.h>
#include <unistd.h>

#include "tools/job/session_frames.h"
#include "tools/job/terminal_bytes.h"
#include "unit_test.h"

#define BYTES(text) ((struct slice){(const uint8_t *)(text), sizeof(text) - 1})

static void frames_end_with_their_status(void **state)
{
    struct session_decoder d = {0};
    struct session_piece piece;
    struct slice input = BYTES("\2\2\0hi\3\3\0e");
    assert_int_equal(session_decode(&d, &input, &piece), CORE_ERR_OK);
    assert_true(piece.kind == SESSION_OUTPUT && piece.bytes.size == 2 && !memcmp(piece.bytes.data, "hi", 2));
    assert_int_equal(session_decode(&d, &input, &piece), CORE_ERR_OK);
    assert_int_equal(session_decode(&d, &input, &piece), CORE_ERR_TRUNCATED);
    input = BYTES("rr\4\1\0\7\2");
    assert_int_equal(session_decode(&d, &input, &piece), CORE_ERR_OK);
    assert_true(piece.kind == SESSION_ERRORS && piece.bytes.size == 2);
    assert_int_equal(session_decode(&d, &input, &piece), CORE_ERR_OK);
    assert_true(piece.kind == SESSION_STATUS && piece.bytes.data[0] == 7);
    assert_int_equal(session_decode(&d, &input, &piece), CORE_ERR_MALFORMED);
}

static void an_agent_sends_only_its_own_kinds(void **state)
{
    const struct slice invalid[] = {BYTES("\0\1\0x"), BYTES("\1\1\0x"), BYTES("\5\1\0x"), BYTES("\2\0\0"),
                                    BYTES("\4\2\0xx")};
    for (size_t i = 0; i < sizeof invalid / sizeof *invalid; i++) {
        struct slice input = invalid[i];
        assert_int_equal(session_decode(&(struct session_decoder){0}, &input, &(struct session_piece){0}),
                         CORE_ERR_MALFORMED);
    }
}

static void types(const char *typed, const char *sent, bool leaves)
{
    char bytes[64] = "";
    struct writer out = writer_over(bytes, sizeof bytes - 1);
    enum terminal_keys keys = KEYS_AT_LINE_START;
    for (; *typed; typed++) terminal_keys_filter(&keys, (struct slice){(const uint8_t *)typed, 1}, &out);
    assert_string_equal(bytes, sent);
    assert_int_equal(keys == KEYS_LEFT, leaves);
}

static void a_tilde_escapes_only_at_a_lines_start(void **state)
{
    types("~.rest", "", true);
    types("ls\r~.", "ls\r", true);
    types("cd ~.\r", "cd ~.\r", false);
    types("~/run\r", "~/run\r", false);
    types("~~.", "~.", false);
    types("~\r~.", "~\r", true);
}

static void the_last_switch_names_the_screen(void **state)
{
    struct terminal_screen screen = {0};
    terminal_screen_follow(&screen, BYTES("\033\033[?10"));
    terminal_screen_follow(&screen, BYTES("49h text l"));
    assert_true(screen.is_alternate);
    terminal_screen_follow(&screen, BYTES("\033[?1049l\033[?104h"));
    assert_false(screen.is_alternate);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(frames_end_with_their_status), cmocka_unit_test(an_agent_sends_only_its_own_kinds),
        cmocka_unit_test(a_tilde_escapes_only_at_a_lines_start), cmocka_unit_test(the_last_switch_names_the_screen)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
