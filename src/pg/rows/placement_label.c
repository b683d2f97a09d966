/*
 * placement_label.c
 *	  Which nodes have the copies of a table that is not on all of them.
 *
 * The label of such a table is 'copies=' and, separated by commas:
 *
 *	  the number of copies, 0 = on all nodes
 *	  a key, in hexadecimal, on which the choice of the nodes depends
 *	  for each node: a blank, a mark, the time of the entry in hexadecimal, a blank, and its name
 *	  for each node that the user has named: a blank, @, and its name
 *
 * The marks are = has a copy, + is to get one, ! has one and is drained, - is drained and has none.
 */
#include "postgres.h"

#include "access/table.h"
#include "catalog/pg_class.h"
#include "catalog/pg_seclabel.h"
#include "commands/seclabel.h"
#include "utils/builtins.h"
#include "utils/fmgroids.h"

#include "node/shmem.h"
#include "rows/excluded.h"
#include "rows/placement_label.h"

static const struct
{
	char		sign;
	P2pPlaceMark mark;
	bool		drained;
}			marks[] = {
	{'=', P2P_PLACE_HOLDS, false},
	{'+', P2P_PLACE_COPIES, false},
	{'!', P2P_PLACE_HOLDS, true},
	{'-', P2P_PLACE_NONE, true},
};

#define ALLOWED ", @"

/* The server counts its time from the year 2000. */
#define EPOCH_SECONDS ((int64) (POSTGRES_EPOCH_JDATE - UNIX_EPOCH_JDATE) * SECS_PER_DAY)

/* Read the entry of a node, which ends at a comma or at the end. Returns what follows it, or NULL. */
static const char *
place_read(const char *text, RpPlace *place)
{
	size_t		length = strcspn(text, ",");
	char	   *end;
	size_t		i = 0;

	if (text[0] != ' ')
		return NULL;
	while (i < lengthof(marks) && marks[i].sign != text[1])
		i++;
	if (i == lengthof(marks))
		return NULL;
	place->mark = marks[i].mark;
	place->drained = marks[i].drained;
	place->since = (strtoll(text + 2, &end, 16) - EPOCH_SECONDS) * USECS_PER_SEC;
	if (end == text + 2 || *end != ' ' || end >= text + length - 1 || text + length - end > NAMEDATALEN)
		return NULL;
	strlcpy(place->node, end + 1, (size_t) (text + length - end));
	return text + length;
}

bool
rp_placement_read(const char *label, RpPlacement *placement)
{
	char	   *end;

	placement->nodes = placement->allowed = NIL;
	if (strncmp(label, RP_PLACEMENT_LABEL, strlen(RP_PLACEMENT_LABEL)) != 0)
		return false;
	label += strlen(RP_PLACEMENT_LABEL);
	placement->wanted = (uint32) strtoul(label, &end, 10);
	if (end == label || *end != ',' || placement->wanted > RP_MAX_MEMBERS)
		return false;
	label = end + 1;
	placement->key = (uint32) strtoul(label, &end, 16);
	if (end == label)
		return false;
	for (label = end; *label == ',' && strncmp(label, ALLOWED, strlen(ALLOWED)) != 0;)
	{
		RpPlace    *place = palloc0_object(RpPlace);

		label = place_read(label + 1, place);
		if (label == NULL)
			return false;
		placement->nodes = lappend(placement->nodes, place);
	}
	for (; strncmp(label, ALLOWED, strlen(ALLOWED)) == 0; label += strcspn(label, ","))
	{
		label += strlen(ALLOWED);
		placement->allowed = lappend(placement->allowed, pnstrdup(label, strcspn(label, ",")));
	}
	return *label == '\0';
}

bool
rp_placement_of(Oid relation, RpPlacement *placement)
{
	char	   *label = GetSecurityLabel(&(ObjectAddress) {RelationRelationId, relation, 0}, RP_LABEL_PROVIDER);

	if (label != NULL && rp_placement_read(label, placement))
		return true;
	*placement = (RpPlacement) {0};
	return false;
}

List *
rp_tables_listed(void)
{
	Relation	labels = table_open(SecLabelRelationId, AccessShareLock);
	List	   *tables = NIL;
	ScanKeyData key;
	SysScanDesc scan;
	HeapTuple	row;

	ScanKeyInit(&key, Anum_pg_seclabel_provider, BTEqualStrategyNumber, F_TEXTEQ,
				CStringGetTextDatum(RP_LABEL_PROVIDER));
	scan = systable_beginscan(labels, InvalidOid, false, NULL, 1, &key);
	while (HeapTupleIsValid(row = systable_getnext(scan)))
		tables = lappend_oid(tables, ((FormData_pg_seclabel *) GETSTRUCT(row))->objoid);
	systable_endscan(scan);
	table_close(labels, AccessShareLock);
	return tables;
}

bool
rp_table_is_placed(Oid relation)
{
	RpPlacement placement;

	return rp_placement_of(relation, &placement) || rp_table_is_elsewhere(relation);
}

bool
rp_placement_allows(const RpPlacement *placement, const char *node_name)
{
	ListCell   *cell;

	foreach(cell, placement->allowed)
	{
		if (strcmp(lfirst(cell), node_name) == 0)
			return true;
	}
	return placement->allowed == NIL;
}

char *
rp_placement_label(const RpPlacement *placement)
{
	StringInfoData label;
	ListCell   *cell;

	initStringInfo(&label);
	appendStringInfo(&label, RP_PLACEMENT_LABEL "%u,%x", placement->wanted, placement->key);
	foreach(cell, placement->nodes)
	{
		const RpPlace *place = lfirst(cell);

		for (size_t i = 0; i < lengthof(marks); i++)
		{
			if (marks[i].mark == place->mark && marks[i].drained == place->drained)
				appendStringInfo(&label, ", %c%llx %s", marks[i].sign,
								 (long long) (place->since / USECS_PER_SEC + EPOCH_SECONDS), place->node);
		}
	}
	foreach(cell, placement->allowed)
		appendStringInfo(&label, ALLOWED "%s", (char *) lfirst(cell));
	return label.data;
}

RpPlace *
rp_placement_find(const RpPlacement *placement, const char *node_name)
{
	ListCell   *cell;

	foreach(cell, placement->nodes)
	{
		RpPlace    *place = lfirst(cell);

		if (strcmp(place->node, node_name) == 0)
			return place;
	}
	return NULL;
}

RpPlace *
rp_placement_entry(RpPlacement *placement, const char *node_name)
{
	RpPlace    *place = rp_placement_find(placement, node_name);

	if (place == NULL)
	{
		place = palloc0_object(RpPlace);
		strlcpy(place->node, node_name, sizeof(place->node));
		placement->nodes = lappend(placement->nodes, place);
	}
	return place;
}

P2pPlaceMark
rp_placement_mark(const RpPlacement *placement, const char *node_name)
{
	const RpPlace *place = rp_placement_find(placement, node_name);

	return place != NULL ? place->mark : P2P_PLACE_NONE;
}
