/*
 * p2p_label.c
 *	  Codec of the label of a table; p2p_label.h has the format.
 *
 * A label arrives from other nodes in a schema change, and from dumps. Each list has exactly one
 * text: a number has no sign, no leading zero and no capital letter.
 */
#include "p2p_label.h"

#include <string.h>

static const char digits[] = "0123456789abcdef";

static const struct
{
	char sign;
	bool is_named;
	P2pReplicaState replica_state;
	bool drained;
} signs[] = {
	{'=', false, P2P_PLACE_HOLDS, false}, {'+', false, P2P_PLACE_FILLS, false},
	{'!', false, P2P_PLACE_HOLDS, true},  {'-', false, P2P_PLACE_NONE, true},
	{'@', true, P2P_PLACE_NONE, false},
};

#define NSIGNS (sizeof(signs) / sizeof(signs[0]))

static void
put_word(P2pWriter *w, const char *word)
{
	p2p_put_bytes(w, word, strlen(word));
}

static void
put_number(P2pWriter *w, uint64_t number, unsigned base)
{
	if (number >= base)
		put_number(w, number / base, base);
	p2p_put_u8(w, (uint8_t) digits[number % base]);
}

void
p2p_put_label_start(P2pWriter *w, uint32_t wanted, uint32_t key)
{
	put_word(w, P2P_LABEL_PREFIX);
	put_number(w, wanted, 10);
	put_word(w, ",");
	put_number(w, key, 16);
}

void
p2p_put_label_entry(P2pWriter *w, const P2pLabelEntry *entry)
{
	for (size_t i = 0; i < NSIGNS; i++)
	{
		if (signs[i].is_named != entry->is_named ||
			signs[i].replica_state != entry->replica_state || signs[i].drained != entry->drained)
			continue;
		put_word(w, ", ");
		p2p_put_u8(w, (uint8_t) signs[i].sign);
		if (!entry->is_named)
		{
			put_number(w, (uint64_t) entry->since_s, 16);
			put_word(w, " ");
		}
		put_word(w, entry->node);
	}
}

/* Return the text that is left. It ends with a zero byte, which is not part of the reader. */
static const char *
rest(const P2pReader *r)
{
	return (const char *) r->data + r->pos;
}

/* Read exactly these characters, or mark the reader as bad. */
static void
get_word(P2pReader *r, const char *word)
{
	const uint8_t *found = p2p_get_bytes(r, strlen(word));

	if (found != NULL && memcmp(found, word, strlen(word)) != 0)
		p2p_reader_fail(r);
}

/* Read a number of at most max, which is less than 2^60. */
static uint64_t
get_number(P2pReader *r, unsigned base, uint64_t max)
{
	const char *text = rest(r);
	const char *digit;
	uint64_t number = 0;
	size_t n = 0;

	for (; number <= max && (digit = memchr(digits, text[n], base)) != NULL; n++)
		number = number * base + (uint64_t) (digit - digits);
	if (n == 0 || number > max || (n > 1 && text[0] == '0'))
		p2p_reader_fail(r);
	(void) p2p_get_bytes(r, n);
	return number;
}

bool
p2p_label_next(P2pLabel *label, P2pLabelEntry *entry)
{
	P2pReader *r = &label->entries;
	size_t i = 0;
	size_t length;
	char sign;

	if (p2p_reader_left(r) == 0)
		return false;
	get_word(r, ", ");
	sign = (char) p2p_get_u8(r);
	while (i < NSIGNS - 1 && signs[i].sign != sign)
		i++;
	*entry = (P2pLabelEntry) {"", signs[i].is_named, signs[i].replica_state, signs[i].drained, 0};
	if (!entry->is_named)
	{
		entry->since_s = (int64_t) get_number(r, 16, P2P_LABEL_MAX_SINCE_S);
		get_word(r, " ");
	}
	length = strcspn(rest(r), ",");
	if (signs[i].sign != sign || length == 0 || length >= sizeof(entry->node))
		p2p_reader_fail(r);
	else
		p2p_get_raw(r, entry->node, length);
	return !r->bad;
}

P2pStatus
p2p_label_from_text(const char *text, P2pLabel *label)
{
	P2pReader *r = &label->entries;
	P2pLabel ahead;
	P2pLabelEntry entry;
	bool after_named = false;

	p2p_reader_init(r, text, strlen(text));
	get_word(r, P2P_LABEL_PREFIX);
	label->wanted = (uint32_t) get_number(r, 10, P2P_MAX_MEMBERS);
	get_word(r, ",");
	label->key = (uint32_t) get_number(r, 16, UINT32_MAX);
	ahead = *label;
	for (uint32_t n = 1; p2p_label_next(&ahead, &entry); n++)
	{
		if (n > P2P_LABEL_MAX_ENTRIES)
			return P2P_TOO_LARGE;
		if (after_named && !entry.is_named)
			return P2P_CORRUPT;
		after_named = entry.is_named;
	}
	return ahead.entries.bad ? P2P_CORRUPT : P2P_OK;
}
