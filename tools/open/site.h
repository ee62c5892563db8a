// Web interface of `mycel open`, with its server. It runs with the caller's permissions: it sends requests to the peer
// over the control socket, runs verbs of this program (act.h, background_command.h) and reads files. The peer isn't
// involved. See docs/inspect.md.
//
//   link     http://127.0.0.1:PORT/#TICKET    valid once, for TICKET_S; browsers don't send the part after #
//   POST /key {ticket} -> {key}               only to the caller's own processes (node/look/socket_owner.h)
//   All other requests need the key in X-Mycel-Key: pages of other origins can't send it, other users don't know it.
//
//   GET  /                                    the page
//   POST /ask {verb ..}                       the peer's answer, line by line, for some verbs of the control socket
//   POST /do {act ..}                         output lines of a command (background_command.h)
//   POST /errands {act ..} -> {id}            starts one in the background; GET lists all, DELETE /errands/ID stops one
//   GET  /talks, GET PUT DELETE /talks/ID     page_storage.h
//   GET DELETE /house                         access for other devices (local_network.h)
//   GET POST /hub {token} -> {path, has}      whether Hugging Face's token is stored, and where (tools/open/hub_home.h)
//   POST /files/NAME -> {file: ID}            a dropped file
//
// libmicrohttpd gives each connection a thread, which may wait. Streams send an empty line a second, to detect a closed
// browser.
#ifndef TOOLS_OPEN_SITE_H
#define TOOLS_OPEN_SITE_H

#include <stdbool.h>
#include <stdint.h>

#include "core/error.h"

enum { SITE_TICKET_SIZE = 33, SITE_CONNECTIONS = 64 };

struct site;

// `port` 0: any that is free; one that is in use: the next free one. Errors: IN_USE if there is none; NOT_FOUND and
// UNSUPPORTED for libmicrohttpd; others for the folder of page_storage.h.
CORE_MUST_USE enum core_err site_open(struct site **out, const char *home, const char *program, uint16_t port);
void site_close(struct site *s);
uint16_t site_port(const struct site *s);
// Creates a ticket for one browser, which replaces the previous one.
void site_ticket(struct site *s, char ticket[SITE_TICKET_SIZE]);
// Time since the last request of a page.
uint64_t site_quiet_ms(struct site *s);

#endif
