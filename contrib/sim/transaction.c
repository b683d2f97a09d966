/*
 * transaction.c
 *	  What a transaction does to keys.
 */
#include "transaction.h"

bool
local_touches(const Local *local, uint32_t table, uint32_t key)
{
	for (uint32_t i = 0; i < local->nops; i++)
	{
		const Op *op = &local->ops[i];

		if (op->kind >= OP_ADMIT || op->table != table)
			continue;
		if (op->kind == OP_TRUNCATE || op->key == key || (op->kind == OP_MOVE && op->key2 == key))
			return true;
	}
	return false;
}

bool
locals_meet(const Local *a, const Local *b)
{
	for (uint32_t t = 0; t < NTABLES; t++)
	{
		for (uint32_t k = 0; k < MAX_KEYS; k++)
		{
			if (local_touches(a, t, k) && local_touches(b, t, k))
				return true;
		}
	}
	return false;
}

bool
local_result(const Local *local, uint32_t table, uint32_t key, bool *exists, uint32_t *value)
{
	bool touched = false;

	for (uint32_t i = 0; i < local->nops; i++)
	{
		const Op *op = &local->ops[i];

		if (op->kind >= OP_ADMIT || op->table != table)
			continue;
		if (op->kind == OP_TRUNCATE ||
			(op->key == key && (op->kind == OP_DELETE || op->kind == OP_MOVE)))
		{
			touched = true;
			*exists = false;
		}
		else if ((op->kind == OP_MOVE && op->key2 == key) ||
				 (op->key == key && op->kind != OP_MOVE))
		{
			touched = true;
			*exists = true;
			*value = op->value;
		}
	}
	return touched;
}

uint32_t
local_subops(const Local *local, SubOp *subops)
{
	uint32_t n = 0;

	for (uint32_t i = 0; i < local->nops; i++)
	{
		const Op *op = &local->ops[i];

		if (op->kind == OP_MOVE)
		{
			subops[n++] = (SubOp) {OP_DELETE, op->table, op->key, 0, NULL};
			subops[n++] = (SubOp) {OP_UPDATE, op->table, op->key2, op->value, NULL};
		}
		else
			subops[n++] = (SubOp) {op->kind, op->table, op->key, op->value, op->numbers};
	}
	return n;
}
