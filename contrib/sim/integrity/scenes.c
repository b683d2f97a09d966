/*
 * scenes.c
 *	  Short histories that random statements seldom produce.
 *
 * Each one shows why a rule is needed. The order in which the nodes apply, walk and crash
 * afterwards is random. Some seeds also put random events between the cues.
 */
#include "scenes.h"

/* Nodes, tables and keys, by their names in trace.c. */
enum
{
	A,
	B,
	C
};

enum
{
	a,
	b,
	c
};

#define KEY(table, id) ((table) * IDS + (id) - 1)
#define INS(table, id, ...) \
	{ \
		INSERT, KEY(table, id), \
		{ \
			{ \
				[ID] = (id), __VA_ARGS__ \
			} \
		} \
	}
#define SET(table, id, column, value) \
	{UPDATE, KEY(table, id), {{[column] = (value)}}, 1 << (column)}
#define DEL(table, id) {DELETE, KEY(table, id)}
#define FK(child, column, parent) {child, column, parent, ID, NO_ACTION}

static const Scene scenes[] = {
	/* The last update changes the order of a merge, and B's reference to a deleted parent wins. */
	{{2, {}, {FK(b, F, a)}, 1, true},
	 {INS(a, 1), INS(b, 1)},
	 {{B, WRITES, {UPDATE, KEY(b, 1), {{[V] = 1, [F] = 1}}, 1 << V | 1 << F}},
	  {A, WRITES, SET(b, 1, F, 0)},
	  {A, WRITES, DEL(a, 1)},
	  {A, WRITES, {UPDATE, KEY(b, 1), {{[U] = 1}}, 1 << U, 1 << V}}}},

	/* B updates an orphan while the key is ending there. */
	{{2, {}, {FK(b, F, a)}, 1, true},
	 {INS(a, 1)},
	 {{B, WRITES, INS(b, 1, [F] = 1)},
	  {A, WRITES_UNCHECKED, DEL(a, 1)},
	  {A, ENDS_EXEMPTION},
	  {B, APPLIES},
	  {B, WRITES, SET(b, 1, V, 1)}}},

	/* B changes the id of that orphan instead. */
	{{2, {}, {FK(b, F, a)}, 1, true},
	 {INS(a, 1)},
	 {{B, WRITES, INS(b, 1, [F] = 1)},
	  {A, WRITES_UNCHECKED, DEL(a, 1)},
	  {A, ENDS_EXEMPTION},
	  {B, APPLIES},
	  {B, WRITES, SET(b, 1, ID, 2)}}},

	/* On C, the delete of the parent finds only a displaced row. */
	{{2, {{1 << U}}, {FK(b, F, a)}, 1, true},
	 {INS(a, 1)},
	 {{A, WRITES, SET(a, 1, U, 1)},
	  {C, WRITES, INS(a, 2, [U] = 1)},
	  {B, WRITES, DEL(a, 1)},
	  {A, WRITES, INS(b, 1, [F] = 1)}}},

	/* B's delete may find no row, and still beats the new parent. */
	{{2, {}, {FK(b, F, a)}, 1, true},
	 {INS(a, 1)},
	 {{A, WRITES, DEL(a, 1)},
	  {A, WRITES, INS(a, 1)},
	  {B, WRITES, DEL(a, 1)},
	  {A, WRITES, INS(b, 1, [F] = 1)}}},

	/* A deletes the parent of its displaced child. On C, the parent is displaced instead. */
	{{2, {{1 << U}, {1 << U}}, {FK(b, F, a)}, 1, true},
	 {},
	 {{A, WRITES, INS(a, 1, [U] = 1)},
	  {C, WRITES, INS(a, 2, [U] = 1)},
	  {C, APPLIES},
	  {A, WRITES, INS(b, 1, [U] = 1, [F] = 1)},
	  {C, WRITES, SET(a, 2, U, 2)},
	  {C, WRITES, INS(b, 2, [U] = 1)},
	  {A, RESTS},
	  {C, WRITES, SET(b, 2, U, 2)},
	  {A, WRITES, DEL(a, 1)}}},

	/* On C, a row returns and displaces the grandparent of a row that is arriving. */
	{{3, {{1 << U, 1 << V}}, {FK(b, F, a), FK(c, F, b)}, 2, true},
	 {INS(a, 1), INS(b, 1, [F] = 1)},
	 {{C, WRITES, INS(a, 3)},
	  {A, WRITES, SET(a, 1, U, 1)},
	  {B, WRITES, INS(a, 2, [U] = 1, [V] = 1)},
	  {C, WRITES, SET(a, 3, V, 1)},
	  {C, RESTS},
	  {C, WRITES, DEL(a, 3)},
	  {A, WRITES, INS(c, 1, [F] = 1)}}},

	/* An old orphan gets its parent back, and has a greater rival whose version is stable. */
	{{2, {{}, {1 << U}}, {FK(b, F, a)}, 1, true},
	 {INS(a, 1)},
	 {{B, WRITES, DEL(a, 1)},
	  {A, WRITES, INS(b, 1, [U] = 1, [F] = 1)},
	  {B, RESTS},
	  {B, WRITES, INS(b, 2, [U] = 1)},
	  {A, RESTS},
	  {C, RESTS},
	  {B, RESTS},
	  {B, WRITES, INS(a, 1)}}},

	/* A row displaces its own parent, and is displaced again before the walk knows that. */
	{{1, {{1 << U}}, {FK(a, F, a)}, 1, true},
	 {INS(a, 1)},
	 {{A, WRITES, SET(a, 1, U, 1)},
	  {B, WRITES, INS(a, 2, [U] = 1, [V] = 1, [F] = 1)},
	  {A, RESTS},
	  {B, WRITES, SET(a, 2, F, 0)},
	  {B, WRITES, SET(a, 2, F, 1)}}},

	/* b3 and b4 displace each other's parents. After a crash, b2 and b4 are due together. */
	{{2, {{}, {1 << U}}, {FK(b, F, b), FK(b, G, a)}, 2, true},
	 {INS(a, 1)},
	 {{A, WRITES, DEL(a, 1)},
	  {A, WRITES, INS(b, 1, [U] = 1)},
	  {B, WRITES, INS(b, 2, [U] = 2)},
	  {A, WRITES, INS(b, 3, [U] = 2, [F] = 1)},
	  {B, WRITES, INS(b, 4, [U] = 1, [F] = 2, [G] = 1)},
	  {A, RESTS},
	  {A, WRITES, INS(a, 1)}}},

	/* The claim b3 keeps b1 out, until it loses its parent outside the cycle. */
	{{2, {{}, {1 << U}}, {FK(b, F, a), FK(b, G, b)}, 2, true},
	 {INS(a, 1), INS(b, 2)},
	 {{A, WRITES, INS(b, 1, [U] = 1)},
	  {B, WRITES, INS(b, 3, [U] = 1, [F] = 1, [G] = 2)},
	  {A, WRITES, DEL(b, 2)},
	  {A, RESTS},
	  {A, WRITES, DEL(a, 1)}}},

	/* The claim a2 keeps a1 out, until the greater claim a3 arrives. */
	{{1, {{1 << U, 1 << V}}, {FK(a, F, a)}, 1, true},
	 {INS(a, 4)},
	 {{A, WRITES, INS(a, 1, [V] = 1)},
	  {B, WRITES, INS(a, 2, [U] = 1, [V] = 1, [F] = 4)},
	  {A, WRITES, DEL(a, 4)},
	  {A, RESTS},
	  {C, WRITES, INS(a, 3, [U] = 1, [F] = 4)}}},
};

const Scene *
scene_draw(void)
{
	return &scenes[any((int) (sizeof scenes / sizeof scenes[0]))];
}
