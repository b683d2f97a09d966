/*
 * serve.c
 *	  The command serve: an HTTP server, with libmicrohttpd.
 *
 * Each client has a thread. The main thread watches the group.
 */
#include "postgres_fe.h"

#include <microhttpd.h>
#include <netdb.h>
#include <signal.h>
#include <unistd.h>

#include "access.h"
#include "commands.h"
#include "files.h"
#include "group.h"
#include "output.h"
#include "pages.h"
#include "session.h"

#define DEFAULT_HOST "127.0.0.1"
#define DEFAULT_PORT "8432"
#define MAX_CLIENTS 256U
/* So that one host cannot keep the checks of a load balancer out. */
#define MAX_CLIENTS_OF_ADDRESS 64U
#define IDLE_TIMEOUT_S 15U
#define TLS_PRIORITIES "NORMAL:-VERS-TLS1.0:-VERS-TLS1.1"

#define LISTEN_HINT "Choose another address with --listen, for example 127.0.0.1:8433."

static const struct
{
	const char *path;
	const char *type;
	const char *text;
} files[] = {
	{"/", "text/html; charset=utf-8", console_html},
	{"/console.css", "text/css; charset=utf-8", console_css},
	{"/console.js", "text/javascript; charset=utf-8", console_js},
};

static const char *const headers[][2] = {
	{"Allow", "GET, HEAD, OPTIONS"},
	{"Cache-Control", "no-store"},
	{"Content-Security-Policy", "default-src 'self'; img-src data:; frame-ancestors 'none'"},
	{"X-Content-Type-Options", "nosniff"},
};

static Page
readiness_check(struct MHD_Connection *client, Readiness kind)
{
	const char *max_lag = MHD_lookup_connection_value(client, MHD_GET_ARGUMENT_KIND, "max_lag");

	if (MHD_get_connection_values(client, MHD_GET_ARGUMENT_KIND, NULL, NULL) != (max_lag != NULL))
		return page_text(MHD_HTTP_BAD_REQUEST, "the only parameter is max_lag");
	return page_ready(kind, max_lag);
}

/* HAProxy checks with OPTIONS by default. */
static Page
page_find(struct MHD_Connection *client, const char *method, const char *path)
{
	Page refusal;

	if (strcmp(method, "GET") != 0 && strcmp(method, "HEAD") != 0 && strcmp(method, "OPTIONS") != 0)
		return page_text(MHD_HTTP_METHOD_NOT_ALLOWED, "this server only reads");
	if (strcmp(path, "/ready") == 0)
		return readiness_check(client, READY_FOR_READS);
	if (strcmp(path, "/writable") == 0)
		return readiness_check(client, READY_FOR_WRITES);
	if (strcmp(path, "/replica") == 0)
		return readiness_check(client, READY_AS_REPLICA);
	if (strcmp(path, "/leader") == 0)
		return page_leader();
	if (access_is_refused(client, &refusal))
		return refusal;
	if (strcmp(path, "/metrics") == 0)
		return page_metrics();
	if (strcmp(path, "/conflicts") == 0)
		return page_conflicts();
	if (strcmp(path, "/lost-work") == 0)
		return page_lost_work();
	if (strcmp(path, "/status") == 0)
		return page_status();
	if (strcmp(path, "/history") == 0)
		return page_chart_points();
	for (size_t i = 0; i < lengthof(files); i++)
	{
		if (strcmp(path, files[i].path) == 0)
			return (Page) {MHD_HTTP_OK, files[i].type, pg_strdup(files[i].text)};
	}
	return page_text(MHD_HTTP_NOT_FOUND, "there is no such page");
}

static enum MHD_Result
request_answer(void *arg, struct MHD_Connection *client, const char *path, const char *method,
			   const char *version, const char *upload, size_t *upload_size, void **state)
{
	Page page = page_find(client, method, path);
	struct MHD_Response *response =
		MHD_create_response_from_buffer(strlen(page.body), page.body, MHD_RESPMEM_MUST_COPY);
	enum MHD_Result result;

	free(page.body);
	if (response == NULL)
		return MHD_NO;
	MHD_add_response_header(response, "Content-Type", page.type);
	if (page.status == MHD_HTTP_UNAUTHORIZED)
		MHD_add_response_header(response, "WWW-Authenticate", "Basic realm=\"replp2p\"");
	for (size_t i = 0; i < lengthof(headers); i++)
		MHD_add_response_header(response, headers[i][0], headers[i][1]);
	result = MHD_queue_response(client, page.status, response);
	MHD_destroy_response(response);
	return result;
}

/* Return the address of the option --listen. */
static struct addrinfo *
address_find(void)
{
	const char *text = options.listen != NULL ? options.listen : DEFAULT_PORT;
	const char *colon = strrchr(text, ':');
	const char *port = colon != NULL ? colon + 1 : text;
	const char *host = DEFAULT_HOST;
	struct addrinfo hints = {.ai_socktype = SOCK_STREAM, .ai_flags = AI_NUMERICSERV};
	struct addrinfo *address = NULL;

	if (colon != NULL && colon != text)
		host = text[0] == '[' ? pnstrdup(text + 1, strcspn(text + 1, "]"))
							  : pnstrdup(text, colon - text);
	if (port[0] == '\0' || strtoul(port, NULL, 10) > PG_UINT16_MAX ||
		getaddrinfo(host, port, &hints, &address) != 0)
		fail(LISTEN_HINT, "invalid address \"%s\"", text);
	return address;
}

static void
daemon_start(int listener, Tls tls)
{
	struct MHD_OptionItem for_tls[] = {{MHD_OPTION_HTTPS_MEM_CERT, 0, (void *) tls.certificate},
									   {MHD_OPTION_HTTPS_MEM_KEY, 0, (void *) tls.key},
									   {MHD_OPTION_HTTPS_PRIORITIES, 0, TLS_PRIORITIES},
									   {MHD_OPTION_END, 0, NULL}};
	unsigned int flags = MHD_USE_AUTO_INTERNAL_THREAD | MHD_USE_THREAD_PER_CONNECTION;

	if (tls.key != NULL)
		flags |= MHD_USE_TLS;
	else
		for_tls[0].option = MHD_OPTION_END;
	if (MHD_start_daemon(flags, 0, NULL, NULL, request_answer, NULL, MHD_OPTION_LISTEN_SOCKET,
						 listener, MHD_OPTION_CONNECTION_LIMIT, MAX_CLIENTS,
						 MHD_OPTION_PER_IP_CONNECTION_LIMIT, MAX_CLIENTS_OF_ADDRESS,
						 MHD_OPTION_CONNECTION_TIMEOUT, IDLE_TIMEOUT_S, MHD_OPTION_ARRAY, for_tls,
						 MHD_OPTION_END) == NULL)
		fail(tls.key != NULL
				 ? "The certificate and its key must be PEM files, without a passphrase."
				 : NULL,
			 "could not start the HTTP server");
}

/* Begin to answer requests at an address, and print its URL. */
static void
server_start(struct addrinfo *address)
{
	int listener = socket(address->ai_family, SOCK_STREAM | SOCK_NONBLOCK, 0);
	char host[NI_MAXHOST];
	char port[NI_MAXSERV];

	if (listener < 0 ||
		setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &(int) {1}, sizeof(int)) != 0 ||
		bind(listener, address->ai_addr, address->ai_addrlen) != 0 ||
		listen(listener, SOMAXCONN) != 0 ||
		getsockname(listener, address->ai_addr, &address->ai_addrlen) != 0 ||
		getnameinfo(address->ai_addr, address->ai_addrlen, host, sizeof(host), port, sizeof(port),
					NI_NUMERICHOST | NI_NUMERICSERV) != 0)
		fail(LISTEN_HINT, "could not listen: %m");
	daemon_start(listener, access_begin(strncmp(host, "127.", 4) == 0 || strcmp(host, "::1") == 0));
	pg_log_info("listening at %s://%s:%s/", options.tls_key != NULL ? "https" : "http",
				address->ai_family == AF_INET6 ? psprintf("[%s]", host) : host, port);
}

int
command_serve(void)
{
	struct addrinfo *address = address_find();
	Group *group = group_open();
	bool has_failed = false;

	interrupt_hint = NULL;
	sigaction(SIGPIPE, &(struct sigaction) {.sa_handler = SIG_IGN}, NULL);
	pages_begin(group_dsn(group));
	server_start(address);
	for (;;)
	{
		const PGresult *look = group_look(group);

		if (group_failure(look) != NULL && !has_failed)
			message_print(PG_LOG_WARNING, look);
		has_failed = group_failure(look) != NULL;
		pages_update(group, look);
		sleep(options.interval_s);
	}
}
