/*
 * trace.c
 *	  Prints a history.
 *
 * The tables are a, b and c, and the nodes A, B and C. "b2(1 - 3 -)" is the row of b with the id 2
 * and these values of u, v, f and g. A displaced row is in brackets. "A2" is a transaction of A.
 */
#include "trace.h"

#include <stdio.h>

#include "schema.h"

bool is_traced = false;

static const char *const column_names[COLUMNS] = {"id", "u", "v", "f", "g"};

static void row_print(int key, Row row);
static void columns_print(const char *label, Set columns);

void
trace_schema(void)
{
	static const char *const actions[] = {"no action", "cascade", "set null"};

	if (!is_traced)
		return;
	printf("handler %s\n", w.schema.by_statement ? "by_statement" : "last_writer_wins");
	for (int table = 0; table < w.schema.ntables; table++)
	{
		printf("table %c", 'a' + table);
		for (int i = 0; i < MAX_UNIQUES; i++)
			columns_print("unique", w.schema.uniques[table][i]);
		printf("\n");
	}
	for (int i = 0; i < w.schema.nfks; i++)
	{
		const ForeignKey *fk = &w.schema.fks[i];

		printf("key %d: %c.%s references %c.%s, %s%s\n", i, 'a' + fk->child,
			   column_names[fk->column], 'a' + fk->parent, column_names[fk->referenced],
			   actions[fk->on_delete], has(w.first_declared, i) ? "" : ", not added yet");
	}
}

void
trace_txn(const Txn *txn)
{
	static const char *const kinds[] = {"insert", "new key", "update", "delete"};

	if (!is_traced)
		return;
	printf("%c%d, stamp %d, after A%d B%d C%d:", 'A' + txn->origin, txn->seq, txn->stamp,
		   txn->deps.seqs[0], txn->deps.seqs[1], txn->deps.seqs[2]);
	for (const Change *change = txn->changes; change < txn->changes + txn->nchanges; change++)
	{
		printf(" %s ", kinds[change->kind]);
		row_print(change->key, change->row);
		columns_print("sets", change->writes);
		columns_print("reads", change->reads);
		printf(";");
	}
	foreach(i, txn->toggles)
		printf(" add or drop key %d;", i);
	foreach(i, txn->exempts)
		printf(" exempt key %d;", i);
	if (txn->ended != 0)
		printf(" end own exemptions of key %d;", txn->ended_fk);
	printf("\n");
}

void
trace_step(const Session *s, const char *what)
{
	long index = s - s->node->sessions;

	if (!is_traced)
		return;
	printf("  %c: ", 'A' + s->node->number);
	if (index < CLIENTS)
		printf("client %ld %s", index, what);
	else
		printf("%s %s", index == UPKEEP ? "upkeep" : s->is_parallel ? "worker" : "apply", what);
	for (int i = 0; i < s->ntxns; i++)
		printf(" %c%d", 'A' + s->txns[i]->origin, s->txns[i]->seq);
	foreach(key, s->judged)
		printf(" %c%d", 'a' + table_of(key), key % IDS + 1);
	printf("\n");
}

void
trace_node(const Node *node, const char *what)
{
	if (!is_traced)
		return;
	printf("  %c %s:", 'A' + node->number, what);
	foreach(key, all_keys())
	{
		if (exists(node->cells[key].row))
		{
			printf(" ");
			row_print(key, node->cells[key].row);
		}
		if (exists(node->cells[key].displaced))
		{
			printf(" [");
			row_print(key, node->cells[key].displaced);
			printf("%s]", has(node->memory.claims, key) ? " claim" : "");
		}
	}
	printf("\n");
}

static void
row_print(int key, Row row)
{
	printf("%c%d", 'a' + table_of(key), key % IDS + 1);
	if (!exists(row))
		return;
	for (int column = U; column < COLUMNS; column++)
		printf("%c%c", column == U ? '(' : ' ',
			   row.values[column] ? '0' + row.values[column] : '-');
	printf(")");
}

static void
columns_print(const char *label, Set columns)
{
	if (columns != 0)
		printf(" %s ", label);
	foreach(column, columns)
		printf("%s", column_names[column]);
}
