/*
 * environment.c
 *	  The versions of extensions and collations, and the settings that should be equal on all nodes.
 *
 * Each node computes its indexes and generated columns itself. With another version of a library,
 * the results can differ. The nodes of a group are upgraded one by one, so another version is only
 * a reason for a warning. A locale cannot be changed later, so join/worker/fit.c refuses another
 * one.
 *
 * The profile of a node has the same form: see health/check_profile.c.
 *
 * Called by join/worker/fit.c before a join, and by health/check_schemas.c afterwards.
 */
#include "postgres.h"

#include "catalog/pg_type.h"
#include "utils/builtins.h"

#include "compare/environment.h"
#include "link/answer.h"
#include "link/session.h"
#include "node/workers/client_defaults.h"
#include "query/catalog.h"
#include "support/pinned_settings.h"
#include "support/texts.h"

/* Run the query for the local parts, and for those in a list. Needs an open catalog. */
static uint64
parts_select(const List *wanted)
{
	List *names = NIL;
	RpArg arg = {TEXTARRAYOID};
	const ListCell *cell;

	foreach(cell, wanted)
		names = lappend(names, unconstify(char *, ((RpPart *) lfirst(cell))->name));
	arg.value = rp_texts_array(names);
	return rp_catalog_run(RP_ENVIRONMENT_SQL("$1::text[]"), SPI_OK_SELECT, &arg, 1);
}

/* The same for the profile. */
static uint64
profile_select(void)
{
	static RpStatement query = {"SELECT * FROM replp2p._profile($1) ORDER BY part COLLATE \"C\"",
								SPI_OK_SELECT};
	RpArg arg = {TEXTARRAYOID, rp_texts_array(rp_client_defaults())};

	rp_setting_override("jit", "off");
	return rp_statement_run(&query, &arg, 1);
}

List *
rp_profile_read(void)
{
	MemoryContext caller = CurrentMemoryContext;
	List *parts = NIL;
	RpCatalog catalog;
	uint64 n;

	rp_catalog_open(&catalog);
	n = profile_select();
	MemoryContextSwitchTo(caller);
	for (uint64 i = 0; i < n; i++)
	{
		RpPart *part = palloc0_object(RpPart);

		part->name = TextDatumGetCString(rp_column(i, 1));
		part->here = TextDatumGetCString(rp_column(i, 2));
		parts = lappend(parts, part);
	}
	rp_catalog_close(&catalog);
	return parts;
}

List *
rp_environment_add(List *parts, const char *name, const char *version)
{
	RpPart *part = palloc0_object(RpPart);

	part->name = pstrdup(name);
	part->there = pstrdup(version);
	return lappend(parts, part);
}

List *
rp_environment_compare(List *parts)
{
	MemoryContext caller = CurrentMemoryContext;
	List *different = NIL;
	RpCatalog catalog;
	ListCell *cell;
	uint64 n;

	rp_catalog_open(&catalog);
	n = parts_select(parts);
	for (uint64 i = 0; i < n; i++)
	{
		const char *name = TextDatumGetCString(rp_column(i, 1));

		foreach(cell, parts)
		{
			RpPart *part = lfirst(cell);

			if (strcmp(part->name, name) == 0)
				part->here = MemoryContextStrdup(caller, TextDatumGetCString(rp_column(i, 2)));
		}
	}
	rp_catalog_close(&catalog);
	foreach(cell, parts)
	{
		RpPart *part = lfirst(cell);

		if (part->here == NULL || strcmp(part->here, part->there) != 0)
			different = lappend(different, part);
	}
	return different;
}

List *
rp_environment_ask(RpNode *node, const RpIdentity *me, RpOther *other, P2pCompareWhat what)
{
	RpComparison asking = {.node = node, .me = me, .sessions = CurrentMemoryContext};
	P2pCompare *request = palloc0_object(P2pCompare);
	List *parts = NIL;
	StringInfoData answer;
	P2pReader r;

	request->what = what;
	if (!rp_comparison_ask_once(&asking, other, request, &answer))
		return NIL;
	p2p_reader_init(&r, answer.data, (size_t) answer.len);
	do
	{
		const char *name = rp_peer_answer_value(&r);
		const char *version = rp_peer_answer_value(&r);

		if (name == NULL || version == NULL)
		{
			other->call.error = pstrdup("It has sent an invalid answer.");
			return NIL;
		}
		parts = rp_environment_add(parts, name, version);
	} while (p2p_reader_left(&r) > 0);
	return parts;
}

void
rp_serve_environment(RpNode *node, P2pCompareWhat what, StringInfo reply)
{
	RpCopyAnswer answer;
	RpCatalog catalog;
	uint64 n;

	rp_exchange_snapshot_release();
	rp_answer_begin(&answer, node, reply);
	rp_answer_keep(&answer, P2P_COMPARE_MAX_ANSWER);
	rp_catalog_open(&catalog);
	n = what == P2P_COMPARE_PROFILE ? profile_select() : parts_select(NIL);
	for (uint64 i = 0; i < n; i++)
	{
		rp_answer_put_value(&answer, TextDatumGetCString(rp_column(i, 1)));
		rp_answer_put_value(&answer, TextDatumGetCString(rp_column(i, 2)));
	}
	rp_catalog_close(&catalog);
	rp_exchange_renew_transaction(); /* gives up the snapshot of the catalogs */
	rp_answer_send_kept(&answer);
	rp_answer_end(&answer);
}
