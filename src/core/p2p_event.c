/*
 * p2p_event.c
 *	  The event log of a group: how events are merged, chosen for a peer, and encoded.
 *
 * A node sends a peer its new events, and then older and older ones, until their digests are equal.
 * So after a restart, only the events since the last contact are sent again. This is the "peel
 * back" of Demers et al., "Epidemic Algorithms for Replicated Database Maintenance" (1987).
 *
 *	  event	 u64 key, i64 at, u64 term, 4 * text: kind, node, reporter, message
 *	  file	 "P2PNEWS" and a zero byte, u32 format (1), u64 serial, n * { u64 id, event },
 *			 u32 CRC-32C of everything before it
 *
 * ONLY APPEND to the formats.
 */
#include "p2p_event.h"

#include <string.h>

#include "p2p_crc32c.h"

#define FILE_MAGIC "P2PNEWS"
#define FILE_FORMAT 1

static int event_compare(const P2pEvent *a, const P2pEvent *b);
static void entry_append(P2pEventLog *log, uint64_t id, const P2pEvent *event);
static void entry_remove(P2pEventLog *log, uint32_t i);
static void put_event(P2pWriter *w, const P2pEvent *event);

P2pEventFate
p2p_events_add(P2pEventLog *log, const P2pEvent *event)
{
	uint32_t oldest = 0;

	for (uint32_t i = 0; i < log->n; i++)
	{
		P2pEventEntry *known = &log->entries[i];
		uint64_t id = known->id;

		if (event_compare(&known->event, &log->entries[oldest].event) < 0)
			oldest = i;
		if (known->event.key != event->key)
			continue;
		if (event_compare(&known->event, event) <= 0)
			return P2P_EVENT_IGNORED;
		entry_remove(log, i);
		entry_append(log, id, event);
		return P2P_EVENT_REPLACED;
	}
	if (log->n == P2P_MAX_EVENTS)
	{
		if (event_compare(event, &log->entries[oldest].event) < 0)
			return P2P_EVENT_IGNORED;
		entry_remove(log, oldest);
	}
	entry_append(log, log->serial + 1, event);
	return P2P_EVENT_NEW;
}

static int
event_compare(const P2pEvent *a, const P2pEvent *b)
{
	if (a->at != b->at)
		return a->at < b->at ? -1 : 1;
	if (a->key != b->key)
		return a->key < b->key ? -1 : 1;
	return strcmp(a->reporter, b->reporter);
}

/* Return the share of a report in the digest. Keys are random, so a simple mix is enough. */
static uint64_t
event_hash(const P2pEvent *event)
{
	return (event->key | 1) * (uint64_t) event->at + event->key +
		   p2p_crc32c(0, event->reporter, strlen(event->reporter));
}

static void
entry_append(P2pEventLog *log, uint64_t id, const P2pEvent *event)
{
	log->entries[log->n++] = (P2pEventEntry) {id, ++log->serial, *event};
	log->digest += event_hash(event);
}

static void
entry_remove(P2pEventLog *log, uint32_t i)
{
	log->digest -= event_hash(&log->entries[i].event);
	memmove(&log->entries[i], &log->entries[i + 1], (--log->n - i) * sizeof(P2pEventEntry));
}

P2pEventRange
p2p_events_send(const P2pEventLog *log, P2pEventRange had, P2pWriter *w)
{
	int left = P2P_EVENTS_AT_ONCE;

	for (uint32_t i = 0; i < log->n && left > 0; i++)
	{
		if (log->entries[i].serial <= had.high)
			continue;
		put_event(w, &log->entries[i].event);
		had.high = log->entries[i].serial;
		left--;
	}
	for (uint32_t i = log->n; i > 0 && left > 0; i--)
	{
		if (log->entries[i - 1].serial > had.low)
			continue;
		put_event(w, &log->entries[i - 1].event);
		had.low = log->entries[i - 1].serial - 1;
		left--;
	}
	return had;
}

bool
p2p_events_confirm(const P2pEventLog *log, P2pEventRange *had, uint64_t digest)
{
	if (digest == log->digest)
		*had = (P2pEventRange) {0, log->serial};
	return log->n > 0 &&
		   (log->entries[0].serial <= had->low || log->entries[log->n - 1].serial > had->high);
}

static void
put_event(P2pWriter *w, const P2pEvent *event)
{
	p2p_put_u64(w, event->key);
	p2p_put_i64(w, event->at);
	p2p_put_u64(w, event->term);
	p2p_put_text_field(w, event->kind, sizeof(event->kind));
	p2p_put_text_field(w, event->node, sizeof(event->node));
	p2p_put_text_field(w, event->reporter, sizeof(event->reporter));
	p2p_put_text_field(w, event->message, sizeof(event->message));
}

void
p2p_get_event(P2pReader *r, P2pEvent *event)
{
	event->key = p2p_get_u64(r);
	event->at = p2p_get_i64(r);
	event->term = p2p_get_u64(r);
	p2p_get_text(r, event->kind, sizeof(event->kind));
	p2p_get_text(r, event->node, sizeof(event->node));
	p2p_get_text(r, event->reporter, sizeof(event->reporter));
	p2p_get_text(r, event->message, sizeof(event->message));
}

void
p2p_put_event_file(P2pWriter *w, const P2pEventLog *log)
{
	p2p_put_bytes(w, FILE_MAGIC, sizeof(FILE_MAGIC));
	p2p_put_u32(w, FILE_FORMAT);
	p2p_put_u64(w, log->serial);
	for (uint32_t i = 0; i < log->n; i++)
	{
		p2p_put_u64(w, log->entries[i].id);
		put_event(w, &log->entries[i].event);
	}
	if (!w->overflow)
		p2p_put_u32(w, p2p_crc32c(0, w->data, w->length));
}

P2pStatus
p2p_get_event_file(P2pReader *r, P2pEventLog *log)
{
	char magic[sizeof(FILE_MAGIC)];
	uint32_t format;
	uint64_t serial;

	log->serial = log->digest = log->n = 0;
	p2p_get_raw(r, magic, sizeof(magic));
	format = p2p_get_u32(r);
	serial = p2p_get_u64(r);
	while (!r->bad && p2p_reader_left(r) > 4 && log->n < P2P_MAX_EVENTS)
	{
		uint64_t id = p2p_get_u64(r);
		P2pEvent event;

		p2p_get_event(r, &event);
		if (!r->bad)
			entry_append(log, id, &event);
	}
	if (r->bad || memcmp(magic, FILE_MAGIC, sizeof(magic)) != 0 || format != FILE_FORMAT ||
		serial < log->serial || p2p_reader_left(r) != 4 ||
		p2p_get_u32(r) != p2p_crc32c(0, r->data, r->length - 4))
	{
		log->serial = log->digest = log->n = 0;
		return P2P_CORRUPT;
	}
	log->serial = serial;
	return P2P_OK;
}
