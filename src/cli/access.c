/*
 * access.c
 *	  Which clients of the command serve may see more than readiness.
 *
 *					  on loopback				  on a network
 *	  no token		  all clients				  no client
 *	  with a token	  clients that send it		  clients that send it; TLS is required
 *
 * Prometheus sends the token as a bearer token. A browser asks its user for a name and a password,
 * and the token is that password. Only a hash of the token is compared, in constant time, so the
 * time of an answer reveals neither its bytes nor its length.
 */
#include "postgres_fe.h"

#include <sodium.h>

#include "common/string.h"

#include "access.h"
#include "commands.h"
#include "output.h"

/* Nothing limits the number of guesses. */
#define MIN_TOKEN_LENGTH 16
#define MAX_FILE_BYTES (64 * 1024)
#define BEARER "Bearer "
#define BLANKS " \t\r\n"
#define BYTE_ORDER_MARK "\xef\xbb\xbf"

#define TOKEN_HINT "Write the output of \"openssl rand -hex 16\" to a file, and use --token-file."

static bool is_local;
static bool has_token;
static unsigned char token_hash[crypto_hash_sha256_BYTES];

/* Return the text of a file, malloc'd. */
static char *
file_read(const char *path)
{
	FILE *file = fopen(path, "r");
	char *text = pg_malloc0(MAX_FILE_BYTES + 1);

	if (file != NULL && fread(text, 1, MAX_FILE_BYTES + 1, file) > MAX_FILE_BYTES)
		fail(NULL, "file \"%s\" is too large", path);
	if (file == NULL || ferror(file))
		fail(NULL, "could not read file \"%s\": %m", path);
	fclose(file);
	return text;
}

/* Hash a token without its blanks, line ends and byte order mark. Return the length of the rest. */
static size_t
token_digest(const char *token, unsigned char hash[crypto_hash_sha256_BYTES])
{
	crypto_hash_sha256_state state;
	size_t length = 0;

	if (strncmp(token, BYTE_ORDER_MARK, strlen(BYTE_ORDER_MARK)) == 0)
		token += strlen(BYTE_ORDER_MARK);
	crypto_hash_sha256_init(&state);
	for (token += strspn(token, BLANKS); *token != '\0'; token += strspn(token, BLANKS))
	{
		size_t word = strcspn(token, BLANKS);

		crypto_hash_sha256_update(&state, (const unsigned char *) token, word);
		length += word;
		token += word;
	}
	crypto_hash_sha256_final(&state, hash);
	return length;
}

static void
token_read(void)
{
	char *token =
		options.token_file != NULL ? file_read(options.token_file) : getenv("REPLP2P_TOKEN");

	if (token == NULL)
		return;
	if (sodium_init() < 0)
		fail(NULL, "could not initialize libsodium");
	if (token_digest(token, token_hash) < MIN_TOKEN_LENGTH)
		fail(TOKEN_HINT, "the token must have at least %d characters, in ASCII or UTF-8",
			 MIN_TOKEN_LENGTH);
	sodium_memzero(token, strlen(token));
	has_token = true;
}

Tls
access_begin(bool is_on_loopback)
{
	is_local = is_on_loopback;
	token_read();
	if ((options.tls_cert == NULL) != (options.tls_key == NULL))
		fail(NULL, "options --tls-cert and --tls-key must be used together");
	if (has_token && !is_local && options.tls_cert == NULL)
		fail("Use --tls-cert and --tls-key, or listen on 127.0.0.1 behind a proxy that has TLS.",
			 "the token would cross the network unencrypted");
	/* also on loopback, which each user of the machine can reach */
	if (!has_token && options.conflicts_as != NULL)
		fail(TOKEN_HINT, "option --conflicts-as needs a token");
	if (!has_token && !is_local)
		pg_log_warning("without a token, only readiness is served on this address");
	if (options.tls_cert == NULL)
		return (Tls) {0};
	return (Tls) {file_read(options.tls_cert), file_read(options.tls_key)};
}

static bool
is_token(const char *text)
{
	unsigned char hash[sizeof(token_hash)];

	(void) token_digest(text, hash);
	return sodium_memcmp(hash, token_hash, sizeof(hash)) == 0;
}

static bool
has_sent_token(struct MHD_Connection *client)
{
	const char *header = MHD_lookup_connection_value(client, MHD_HEADER_KIND, "Authorization");
	char *password = NULL;
	bool is_right;

	if (header != NULL && pg_strncasecmp(header, BEARER, strlen(BEARER)) == 0)
		return is_token(header + strlen(BEARER));
	MHD_free(MHD_basic_auth_get_username_password(client, &password));
	is_right = password != NULL && is_token(password);
	MHD_free(password);
	return is_right;
}

/* Return whether a foreign web page may have given its own name to the loopback address. */
static bool
is_rebound(struct MHD_Connection *client)
{
	const char *host = MHD_lookup_connection_value(client, MHD_HEADER_KIND, "Host");

	return host != NULL && host[0] != '[' && strchr(host, '.') != NULL &&
		   strspn(host, "0123456789.:") < strlen(host);
}

bool
access_is_refused(struct MHD_Connection *client, Page *refusal)
{
	if (has_token ? has_sent_token(client) : is_local && !is_rebound(client))
		return false;
	if (has_token)
		*refusal = page_text(MHD_HTTP_UNAUTHORIZED, "send the token, or enter it as the password");
	else if (is_local)
		*refusal =
			page_text(MHD_HTTP_FORBIDDEN, "the header Host must be localhost or an IP address");
	else
		*refusal = page_text(MHD_HTTP_FORBIDDEN, "without a token, only readiness is served");
	return true;
}
