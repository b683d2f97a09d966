/*
 * p2p_token.c
 *	  Invites and consistency tokens as text.
 *
 * p2p_token.h defines the formats. Users copy these texts by hand and through chat programs. So a
 * checksum detects damaged texts, and a prefix tells the kind of a text before it is decoded.
 * Neither of them proves anything: the sponsor checks an invite's secret against a stored hash.
 * Only printable ASCII characters count, so blanks and line ends may be anywhere.
 *
 * P2P_BAD_VERSION: the text is of the right kind, but of another version. P2P_CORRUPT: it is
 * damaged, or of another kind.
 */
#include "p2p_token.h"

#include <string.h>

#define INVITE_FAMILY "replp2p"
#define INVITE_PREFIX "replp2p1:"
#define INVITE_MAX_SIZE (2 * P2P_ID_SIZE + P2P_SECRET_SIZE + 2 + P2P_DSN_SIZE + CHECK_SIZE)
#define TOKEN_FAMILY "t"
#define TOKEN_PREFIX "t1:"
#define TOKEN_MAX_SIZE (P2P_ID_SIZE + P2P_VECTOR_MAX_SIZE + CHECK_SIZE)
#define CHECK_SIZE 4
/* Longer than each valid text. */
#define MAX_TEXT_SIZE (P2P_INVITE_TEXT_SIZE + P2P_TOKEN_TEXT_SIZE)

/* Compute the checksum of bytes. */
static void
checksum(const uint8_t *bytes, size_t length, uint8_t check[CHECK_SIZE])
{
	uint8_t hash[P2P_HASH_SIZE];

	p2p_hash(bytes, length, NULL, 0, hash);
	memcpy(check, hash, CHECK_SIZE);
}

/* Append the checksum to the bytes in w, and write the prefix and their base64 form to text. */
static P2pStatus
text_close(P2pWriter *w, const char *prefix, char *text, size_t size)
{
	size_t prefix_length = strlen(prefix);
	uint8_t check[CHECK_SIZE];

	if (w->overflow)
		return P2P_TOO_LARGE;
	checksum(w->data, w->length, check);
	p2p_put_bytes(w, check, CHECK_SIZE);
	if (w->overflow)
		return P2P_TOO_LARGE;
	if (size < prefix_length)
		return P2P_NO_SPACE;
	if (!p2p_base64_encode(w->data, w->length, text + prefix_length, size - prefix_length))
		return P2P_NO_SPACE;
	memcpy(text, prefix, prefix_length);
	return P2P_OK;
}

/* Is the text of this family, in any version: family, digits, colon? */
static bool
of_family(const char *text, const char *family)
{
	size_t family_length = strlen(family);
	size_t digits;

	if (strncmp(text, family, family_length) != 0)
		return false;
	digits = strspn(text + family_length, "0123456789");
	return digits > 0 && text[family_length + digits] == ':';
}

/* Decode a text into memory, verify the checksum, and start r on the bytes before it. */
static P2pStatus
clean_text_open(const char *text, const char *family, const char *prefix, P2pWriter *memory,
				P2pReader *r)
{
	size_t prefix_length = strlen(prefix);
	size_t length;
	uint8_t check[CHECK_SIZE];

	if (strncmp(text, prefix, prefix_length) != 0)
		return of_family(text, family) ? P2P_BAD_VERSION : P2P_CORRUPT;
	text += prefix_length;
	if (!p2p_base64_decode(text, strlen(text), memory->data, memory->capacity, &length) ||
		length < CHECK_SIZE)
		return P2P_CORRUPT;
	length -= CHECK_SIZE;
	checksum(memory->data, length, check);
	if (memcmp(check, memory->data + length, CHECK_SIZE) != 0)
		return P2P_CORRUPT;
	p2p_reader_init(r, memory->data, length);
	return P2P_OK;
}

/* Likewise for a text as it was pasted. Beyond ASCII, there are no-break spaces, for example. */
static P2pStatus
text_open(const char *text, const char *family, const char *prefix, P2pWriter *memory, P2pReader *r)
{
	char clean[MAX_TEXT_SIZE] = "";
	size_t length = 0;
	P2pStatus status;

	for (; *text != '\0' && length < sizeof(clean) - 1; text++)
	{
		if (*text > ' ' && *text <= '~')
			clean[length++] = *text;
	}
	status = clean_text_open(clean, family, prefix, memory, r);
	p2p_wipe(clean, length);
	return status;
}

/* Return P2P_OK if the reader has read exactly the whole text. */
static P2pStatus
finish(const P2pReader *r)
{
	return (r->bad || p2p_reader_left(r) > 0) ? P2P_CORRUPT : P2P_OK;
}

/*
 * Encode an invite into the buffer `text` of `size` bytes. Returns P2P_NO_SPACE if it does not fit.
 */
P2pStatus
p2p_invite_to_text(const P2pInvite *invite, char *text, size_t size)
{
	uint8_t bytes[INVITE_MAX_SIZE];
	P2pWriter w;
	P2pStatus status;

	p2p_writer_init(&w, bytes, sizeof(bytes));
	p2p_put_id(&w, &invite->group);
	p2p_put_id(&w, &invite->sponsor);
	p2p_put_bytes(&w, invite->secret, P2P_SECRET_SIZE);
	p2p_put_text_field(&w, invite->dsn, sizeof(invite->dsn));
	status = text_close(&w, INVITE_PREFIX, text, size);
	p2p_wipe(bytes, sizeof(bytes));
	return status;
}

/* Decode the text of an invite. Unless the result is P2P_OK, *invite is filled with zeros. */
P2pStatus
p2p_invite_from_text(const char *text, P2pInvite *invite)
{
	uint8_t bytes[INVITE_MAX_SIZE];
	P2pWriter memory;
	P2pReader r;
	P2pStatus status;

	p2p_writer_init(&memory, bytes, sizeof(bytes));
	status = text_open(text, INVITE_FAMILY, INVITE_PREFIX, &memory, &r);
	if (status == P2P_OK)
	{
		p2p_get_id(&r, &invite->group);
		p2p_get_id(&r, &invite->sponsor);
		p2p_get_raw(&r, invite->secret, P2P_SECRET_SIZE);
		p2p_get_text(&r, invite->dsn, sizeof(invite->dsn));
		status = finish(&r);
	}
	if (status != P2P_OK)
		p2p_wipe(invite, sizeof(*invite));
	p2p_wipe(bytes, sizeof(bytes));
	return status;
}

/*
 * Encode a group id and a vector as a consistency token, into the buffer `text` of `size` bytes.
 * Returns P2P_NO_SPACE if the token does not fit.
 */
P2pStatus
p2p_token_to_text(const P2pId *group, const P2pVector *vector, char *text, size_t size)
{
	uint8_t bytes[TOKEN_MAX_SIZE];
	P2pWriter w;

	p2p_writer_init(&w, bytes, sizeof(bytes));
	p2p_put_id(&w, group);
	p2p_put_vector(&w, vector);
	return text_close(&w, TOKEN_PREFIX, text, size);
}

/* Decode a consistency token into its group id and its vector. */
P2pStatus
p2p_token_from_text(const char *text, P2pId *group, P2pVector *vector)
{
	uint8_t bytes[TOKEN_MAX_SIZE];
	P2pWriter memory;
	P2pReader r;
	P2pStatus status;

	p2p_writer_init(&memory, bytes, sizeof(bytes));
	status = text_open(text, TOKEN_FAMILY, TOKEN_PREFIX, &memory, &r);
	if (status != P2P_OK)
		return status;
	p2p_get_id(&r, group);
	p2p_get_vector(&r, vector);
	return finish(&r);
}
