// open: opens the web interface in the browser.
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "core/check.h"
#include "tools/cli/client.h"
#include "tools/cli/verbs.h"
#include "tools/open/desktop.h"
#include "tools/open/site.h"

// A page that is open asks every few seconds, a hidden one each minute.
enum { LOOK_MS = 200, QUIET_MS = 15 * 60 * 1000 };

// Also where no terminal shows it.
__attribute__((format(printf, 3, 4))) static int fail(struct call *call, enum core_err err, const char *format, ...)
{
    char *text;
    va_list list;
    va_start(list, format);
    check(vasprintf(&text, format, list) >= 0);
    va_end(list);
    output_error(&call->out, core_error_name(err), "%s", text);
    if (!call->out.json && desktop_is_alone()) desktop_tell(text);
    free(text);
    return core_error_exit(err);
}

int command_open(struct call *call)
{
    struct site *site = NULL;
    char ticket[SITE_TICKET_SIZE], link[160];
    const uint64_t port = args_number(&call->args, "port", 0);
    if (port > UINT16_MAX) return fail(call, CORE_ERR_USAGE, "--port takes a port, 1 to 65535");
    const char *work = call->args.word_count ? call->args.words[0] : "";
    if (strlen(work) > 64 || work[strspn(work, "0123456789abcdef")])
        return fail(call, CORE_ERR_USAGE, "invalid id '%.64s': expected the hex digits that 'mycel status' prints",
                    work);
    client_catch_interrupts();
    const enum core_err err = site_open(&site, call->home, call->program, (uint16_t)port);
    if (err) site_close(site);
    if (err == CORE_ERR_NOT_FOUND || err == CORE_ERR_UNSUPPORTED)
        return fail(call, err, "the page needs HOME to be set, and libmicrohttpd (Debian: libmicrohttpd12)");
    if (err) return fail(call, err, "the page can't be opened: %s", core_error_text(err));
    if (port && port != site_port(site))
        output_note(&call->out, "Port %u is in use by another program, so the page has port %u.", (unsigned)port,
                    site_port(site));
    site_ticket(site, ticket);
    snprintf(link, sizeof link, "http://127.0.0.1:%u/#%s%s%s", site_port(site), ticket, work[0] ? "+work/" : "", work);
    const bool wanted = !call->out.json && !args_has(&call->args, "no-browser"), shown = wanted && desktop_open(link);
    if (call->out.json)
        output_json(json_pack("{s:s,s:i}", "link", link, "port", site_port(site)));
    else if (!shown)
        printf("%s\n", link);
    fflush(stdout);
    if (wanted && !shown && desktop_is_alone()) {
        char text[sizeof link + 64];
        snprintf(text, sizeof text, "No browser was found. Open this link in one: %s", link);
        desktop_tell(text);
    }
    if (shown)
        output_note(&call->out, "The page is open in your browser. Ctrl-C closes it.");
    else
        output_note(&call->out,
                    "Open this link in a browser on this machine; it is good once. Ctrl-C closes the page.");
    while (!client_interrupted() && site_quiet_ms(site) < QUIET_MS)
        nanosleep(&(struct timespec){.tv_nsec = LOOK_MS * 1000000L}, NULL);
    site_close(site);
    return 0;
}
