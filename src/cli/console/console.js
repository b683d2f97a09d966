// The console. It shows the summary of queries/summary.sql, and asks for a new one every second.
// Names come from users. So they enter the page only as text nodes, never as markup.

const POLL_MS = 1000;
const ROWS_POLL_MS = 5000;
const TIMEOUT_MS = 5000;
const MINUTE_MS = 60000;
const HISTORY_MS = 10 * MINUTE_MS;
const NODE_RADIUS = 42;
// A larger group has tiles in place of a table, and its picture leaves out the spokes.
const MAX_DETAILED_NODES = 10;
// console.css has this many colors for the lines of a chart.
const SERIES_COLORS = 6;
// Marks of events that are closer than this many pixels become one.
const MARK_WIDTH = 8;
const TIME_UNITS = {ms: 0.001, s: 1, min: 60, h: 3600};

//
// Elements and texts
//

function fill(element, attributes, children) {
	for (const [name, value] of Object.entries(attributes))
		element.setAttribute(name, value);
	element.append(...children.flat(Infinity));
	return element;
}

const html = (tag, attributes, ...children) => fill(document.createElement(tag), attributes, children);
const svg = (tag, attributes, ...children) =>
	fill(document.createElementNS('http://www.w3.org/2000/svg', tag), attributes, children);
const part = id => document.getElementById(id);
const note = text => html('p', {class: 'faint'}, text);
const badge = status => html('span', {class: `badge ${status}`}, status);

// Give an element the content of another. What is the same stays, and so do the focus and a selected hint.
function patch(old, next) {
	const children = [...next.childNodes];

	while (old.childNodes.length > children.length)
		old.lastChild.remove();
	children.forEach((child, i) => {
		const there = old.childNodes[i];

		if (!there)
			old.append(child);
		else if (there.cloneNode().isEqualNode(child.cloneNode()))
			patch(there, child);
		else
			there.replaceWith(child);
	});
}

// Replace the content of a part. A tile or circle changes when its node does, so the focus follows the name.
function show(id, ...children) {
	const focused = part(id).contains(document.activeElement) && document.activeElement.dataset.node;

	patch(part(id), fill(part(id).cloneNode(), {}, children));
	if (focused)
		[...part(id).querySelectorAll('[data-node]')].find(element => element.dataset.node === focused)?.focus({preventScroll: true});
}

// The same for a part that has a card. An empty card is hidden.
function cardShow(id, ...children) {
	show(id, children);
	part(id).closest('section').hidden = !part(id).hasChildNodes();
}

function table(titles, rows) {
	const row = (tag, cells) => html('tr', {}, cells.map(cell => html(tag, {}, cell ?? '–')));
	return rows.length ? html('table', {}, row('th', titles), rows.map(cells => row('td', cells))) : [];
}

const number = n => n?.toLocaleString('en', {maximumFractionDigits: n < 10 ? 1 : 0});
const clock = time => new Date(time).toLocaleTimeString('en-GB');
const moment = time => new Date(time).toLocaleString('en-GB', {dateStyle: 'medium', timeStyle: 'medium'});
const shorten = (text, length) => [...text].length > length ? [...text].slice(0, length - 1).join('') + '…' : text;
const tailOf = (text, length) => [...text].length > length ? '…' + [...text].slice(1 - length).join('') : text;

// Cut off the end of a name, or else its start, or nothing: the first way in which it differs from the other names.
function shortenAmong(name, names, length) {
	const way = [shorten, tailOf].find(cut => names.every(other => other === name || cut(other, length) !== cut(name, length)));
	return way?.(name, length) ?? name;
}

const unitOf = (value, units) => Object.entries(units).findLast(([, size], i) => i === 0 || value >= size);

function inUnits(value, units) {
	const [name, size] = unitOf(value, units);
	return value == null ? null : `${number(value / size)} ${name}`;
}

const duration = seconds => inUnits(seconds, TIME_UNITS);
const bytes = n => inUnits(n, {B: 1, kB: 2 ** 10, MB: 2 ** 20, GB: 2 ** 30});

function groupBy(items, field) {
	const groups = new Map();
	for (const item of items)
		groups.set(item[field], [...groups.get(item[field]) ?? [], item]);
	return [...groups];
}

function stateOf(node) {
	if (node.leader && node.ready)
		return 'leader';
	if (node.state === 'active' && node.error)
		return 'no answer';
	return node.state === 'active' && node.role !== 'relay' && node.ready === false ? 'not ready' : node.state;
}

// Return the status that gives a node its color, wherever it is shown. Only its hubs report a spoke that is down.
const statusOf = node => node.state === 'unreachable' && node.health !== 'CRITICAL' ? 'WARNING' : node.health;
const stateOrLag = node => stateOf(node) === 'active' ? duration(node.lag_seconds) ?? 'active' : stateOf(node);
const roleOf = node => node.hubs ? `${node.role}, spoke of ${node.hubs.join(', ')}` : node.role;

function leaderText(nodes) {
	const leader = nodes.find(node => node.leader);
	if (leader)
		return `, ${leader.node_name} leads`;
	return nodes.some(node => node.term != null) ? ', no leader at the moment' : '';
}

//
// The picture: nodes on a circle, with those of one location next to one another
//

const polar = (angle, radius) => ({x: radius * Math.sin(angle), y: -radius * Math.cos(angle), angle});
const pathOf = points => 'M' + points.map(p => `${p.x.toFixed(1)},${p.y.toFixed(1)}`).join('L');

// Return the point at a distance from one place towards another, and to the side of that line.
function towards(from, to, distance, aside = 0) {
	const length = Math.hypot(to.x - from.x, to.y - from.y);
	const [x, y] = [(to.x - from.x) / length, (to.y - from.y) / length];
	return {x: from.x + x * distance - y * aside, y: from.y + y * distance + x * aside};
}

function flowDraw(from, to) {
	const tip = towards(to, from, NODE_RADIUS + 5, 6);
	const head = [2, 10].map(aside => pathOf([tip, towards(to, from, NODE_RADIUS + 14, aside)]));
	return svg('path', {class: 'flow', d: pathOf([towards(from, to, NODE_RADIUS + 5, -6), tip]) + head.join('')});
}

function cutDraw(from, to) {
	return svg('g', {class: 'cut'}, svg('path', {d: pathOf([from, to])}),
		svg('text', {x: (from.x + to.x) / 2, y: (from.y + to.y) / 2}, '✕'));
}

function nodeDraw(node, {x, y}, names) {
	return svg('g', {class: `node ${statusOf(node)}${node.leader ? ' leader' : ''}${node.state === 'unreachable' ? ' down' : ''}`,
		'data-node': node.node_name},
		svg('title', {}, `${node.node_name}: ${stateOf(node)}, ${statusOf(node)}`),
		svg('circle', {cx: x, cy: y, r: NODE_RADIUS}),
		svg('text', {class: 'name', x, y: y - 8}, shortenAmong(node.node_name, names, 10)),
		svg('text', {class: 'state', x, y: y + 9}, stateOrLag(node)));
}

function locationDraw(name, places) {
	const {x, y} = places.reduce((a, b) => Math.abs(b.y) > Math.abs(a.y) ? b : a);
	return [svg('path', {class: 'location', d: pathOf([places[0], ...places])}),
		svg('text', {class: 'faint', x, y: y + (y > 1 ? 66 : -66)}, shorten(name, 18))];
}

// Return the cut links and the ways of changes, as pairs of names, and sentences about detours.
function linksFind(nodes) {
	// Nobody reaches a node that is down, and that says nothing about its links.
	const byName = new Map(nodes.filter(node => 'ready' in node || node.state !== 'unreachable').map(node => [node.node_name, node]));
	const sourceOf = (name, origin) => byName.get(name).origins?.find(o => o.origin === origin)?.source;
	const isCut = (a, b) => byName.get(a).cut_links?.includes(b) || byName.get(b).cut_links?.includes(a);
	const hasLink = (a, b) => [[a, b], [b, a]].every(([one, other]) => nodes.find(node => node.node_name === one)?.hubs?.includes(other) ?? true);
	const links = {cuts: [], flows: [], detours: []};

	for (const [name, node] of byName) {
		links.cuts.push(...[...byName.keys()].filter(other => name < other && isCut(name, other)).map(other => [name, other]));
		if (!node.origins)
			links.flows.push(...(node.hubs ?? []).filter(hub => byName.has(hub) && !isCut(name, hub)).map(hub => [hub, name]));
		for (const [source, origins] of groupBy(node.origins ?? [], 'source')) {
			if (source === name || !byName.has(source) || isCut(name, source))
				continue;
			// Until a node counts as dead, the others ask each other for its changes.
			const passed = origins.map(o => o.origin).filter(origin => origin !== source && hasLink(name, origin) && sourceOf(source, origin) !== name);
			links.flows.push([source, name]);
			if (passed.length)
				links.detours.push(`${name} gets the changes of ${passed.join(', ')} through ${source}.`);
		}
	}
	return links;
}

// Draw these nodes, and the links between them.
function pictureDraw(nodes, {cuts, flows}) {
	const locations = groupBy(nodes, 'location');
	const radius = nodes.length === 1 ? 0 : Math.max(135, nodes.length * 22);
	const places = new Map(locations.flatMap(([, members]) => members).map((node, i) =>
		[node.node_name, polar(2 * Math.PI * (i - 0.5) / nodes.length, radius)]));
	const isDrawn = pair => pair.every(name => places.has(name));
	const ends = pair => pair.map(name => places.get(name));
	const heights = [...places.values()].map(place => place.y);
	const [top, half] = [Math.min(...heights) - 80, Math.max(radius, 135) + 65];

	return svg('svg', {viewBox: [-half, top, 2 * half, Math.max(...heights) + 80 - top], role: 'img', 'aria-label': 'The ways that changes take'},
		locations.filter(([name]) => name).map(([name, members]) => locationDraw(name, ends(members.map(node => node.node_name)))),
		flows.filter(isDrawn).map(pair => flowDraw(...ends(pair))),
		cuts.filter(isDrawn).map(pair => cutDraw(...ends(pair))),
		nodes.map(node => nodeDraw(node, places.get(node.node_name), [...places.keys()])));
}

function pictureShow(nodes) {
	const links = linksFind(nodes);
	const drawn = nodes.length > MAX_DETAILED_NODES ? nodes.filter(node => !node.hubs) : nodes;
	const fits = drawn.length > 0 && drawn.length <= MAX_DETAILED_NODES;

	show('picture', fits ? [pictureDraw(drawn, links), html('p', {class: 'legend faint'}, html('span', {}, '→ changes'),
		html('span', {}, 'Each node shows its lag.'), drawn === nodes ? [] : html('span', {}, 'Spokes are not drawn.'))] : []);
	show('routes', links.cuts.map(([a, b]) => html('p', {class: 'WARNING'}, `The link between ${a} and ${b} is cut.`)), links.detours.map(note));
	part('picture').closest('section').hidden = !fits && !part('routes').hasChildNodes();
}

//
// Charts
//

const seriesOf = (history, name, field) => history.map(point => point.nodes.find(node => node.node_name === name)?.[field]);
const peakOf = values => values.reduce((a, b) => Math.max(a, b ?? 0), 0);

// Return the nodes whose lines have a color and a name. In a large group, these have the highest peaks.
function namedFind(history) {
	const names = history.at(-1).nodes.map(node => node.node_name);
	const ranks = ['lag_seconds', 'written_per_second'].map(field =>
		names.map(name => [name, peakOf(seriesOf(history, name, field))]).sort((a, b) => b[1] - a[1]));
	const peaks = names.flatMap((_, i) => ranks.map(rank => rank[i])).filter(([, peak]) => peak > 0);
	const highest = [...new Set([...peaks.map(([name]) => name), ...names])].slice(0, SERIES_COLORS);

	return names.filter(name => highest.includes(name));
}

// Return the least of 2, 4, 10, 20, 40 and so on that is at least this value.
function roundUp(value) {
	const power = 10 ** Math.floor(Math.log10(value));
	return [1, 2, 4, 10].find(step => step * power >= value) * power;
}

// Mark the events below the axis. Only the latest election has a line and a label. The latest event is the first.
function eventsDraw(events, {left, right, top, bottom}) {
	const election = events.find(e => e.event === 'elected');
	const marks = groupBy(events.map(e => ({...e, place: Math.round(e.x / MARK_WIDTH)})), 'place').map(([, near]) =>
		svg('path', {class: 'mark', d: `M${near[0].x},${bottom + 4}l3.5,7h-7z`},
			svg('title', {}, near.map(e => `${clock(e.happened_at)} ${e.message}`).join('\n'))));

	return [marks, election ? svg('g', {class: 'election'}, svg('path', {d: `M${election.x},${top - 6}V${bottom}`}),
		svg('text', {class: `faint ${election.x > (left + right) / 2 ? 'end' : 'start'}`, x: election.x, y: top - 14},
			`${shorten(election.node_name ?? '', 16)} elected`)) : []];
}

// Draw a field of each node over time. The axis reaches at least `least`, and has one of the units.
function chartShow(id, {history, events, named}, {field, units, least}) {
	const frame = {left: 58, right: part(id).clientWidth - 8, top: 22, bottom: 122};
	const {left, right, top, bottom} = frame;
	const ageOf = time => Math.max(0, Date.parse(history.at(-1).time) - Date.parse(time));
	const ages = history.map(point => ageOf(point.time));
	const minutes = Math.max(1, Math.ceil(ages[0] / MINUTE_MS));
	const series = new Map(history.at(-1).nodes.map(({node_name}) => [node_name, seriesOf(history, node_name, field)]));
	const others = [...series.keys()].filter(name => !named.includes(name));
	const peak = Math.max(least, ...[...series.values()].map(peakOf));
	const [unit, size] = unitOf(peak, units);
	const most = roundUp(peak / size) * size;
	const x = age => right - (right - left) * age / (minutes * MINUTE_MS);
	const y = value => bottom - (bottom - top) * value / most;
	const line = (name, color) => svg('path', {class: `series ${color}`, d: series.get(name).map((value, i, values) =>
		value == null ? '' : `${values[i - 1] == null ? 'M' : 'L'}${x(ages[i])},${y(value)}h0`).join('')});
	const key = (color, text) => html('span', {}, html('span', {class: color}, '━ '), text);

	show(id,
		svg('svg', {height: bottom + 30},
			[0, most / 2, most].map(value => [svg('path', {class: 'grid', d: `M${left},${y(value)}H${right}`}),
				svg('text', {class: 'axis faint end', x: left - 8, y: y(value)}, `${number(value / size)} ${unit}`)]),
			svg('text', {class: 'faint start', x: left, y: bottom + 22}, `${minutes} min ago`),
			svg('text', {class: 'faint end', x: right, y: bottom + 22}, 'now'),
			eventsDraw(events.map(event => ({...event, x: x(ageOf(event.happened_at))})).filter(event => event.x >= left), frame),
			others.map(name => line(name, 'other')), named.map((name, i) => line(name, `color${i}`))),
		html('p', {class: 'legend'}, named.map((name, i) => key(`color${i}`, `${name} ${inUnits(series.get(name).at(-1), units) ?? '–'}`)),
			others.length ? key('other', `${others.length} more`) : []));
}

//
// Lists
//

const nodeButton = name => html('button', {'data-node': name}, name);
const findingDraw = (f, who) => html('article', {}, html('p', {}, badge(f.status), who, f.detail), note(f.hint ?? ''));

function headlineShow({findings, nodes, redundancy}) {
	const worst = findings[0]?.status ?? 'OK';
	const [, verdict, reasons] = (redundancy ?? '').match(/^([^(]*)(.*)$/);

	document.title = `${worst} · replp2p`;
	show('verdict', badge(worst), `${nodes.filter(node => node.state === 'active').length} of ${nodes.length} nodes active`,
		leaderText(nodes));
	show('redundancy', html('b', {}, verdict), html('span', {class: 'faint'}, reasons));
}

function eventsShow(events) {
	const when = time => new Date(time).toDateString() === new Date().toDateString() ? clock(time) : moment(time);

	cardShow('events', events.map(e => html('article', {},
		html('p', {}, html('span', {class: 'faint'}, when(e.happened_at)), ' ', html('b', {}, `${e.node_name ?? ''} ${e.event}: `), e.message))));
}

// Return a tile for each node, with the spokes under the names of their hubs. Nodes that need attention come first.
function tilesDraw(nodes) {
	const rank = node => ['CRITICAL', 'WARNING', 'UNKNOWN', 'OK'].indexOf(statusOf(node));
	const byName = (a, b) => a.localeCompare(b, 'en', {numeric: true});
	const tile = node => html('button', {class: `tile ${statusOf(node)}`, 'data-node': node.node_name, title: node.node_name},
		html('b', {}, node.node_name),
		html('span', {}, statusOf(node) === 'OK' || stateOf(node) !== 'active' ? stateOrLag(node) : statusOf(node)));

	return groupBy(nodes.map(node => ({...node, title: node.hubs ? `Spokes of ${node.hubs.join(', ')}` : ''})), 'title')
		.sort(([a], [b]) => byName(a, b))
		.map(([title, members]) => [title ? note(title) : [],
			html('div', {class: 'tiles'}, members.sort((a, b) => rank(a) - rank(b) || byName(a.node_name, b.node_name)).map(tile))]);
}

function nodesShow(nodes) {
	show('nodes', nodes.length > MAX_DETAILED_NODES ? tilesDraw(nodes) :
		table(['Node', 'Health', 'State', 'Lag', 'Transactions behind', 'Written/s', 'Applied/s', 'Logs', 'Role', 'Location'],
			nodes.map(n => [nodeButton(n.node_name), badge(statusOf(n)), stateOf(n), duration(n.lag_seconds), number(n.lag_transactions),
				number(n.written_per_second), number(n.applied_per_second), bytes(n.log_bytes), roleOf(n), n.location])));
}

// Return the links of a node. If it has not answered, those that lead to it are known.
function linksDraw(node, nodes) {
	const links = node.links ?? nodes.flatMap(other => (other.links ?? [])
		.filter(link => link.node_name === node.node_name).map(link => ({...link, node_name: other.node_name})));

	return table([node.links ? 'Link to' : 'Link from', 'State', 'Round trip'], links.sort((a, b) => a.connected - b.connected).map(link =>
		[link.node_name, html('span', {class: link.connected ? 'OK' : 'WARNING'}, link.connected ? 'connected' : 'not connected'),
			link.connected ? duration(link.rtt_seconds) : null]));
}

// Fill the dialog about one node.
function detailsShow({nodes, findings}, name) {
	const node = nodes.find(n => n.node_name === name);

	if (!node)
		return part('dialog').close();
	const facts = {
		Role: roleOf(node),
		Location: node.location,
		Version: node.version && `replp2p ${node.version}, PostgreSQL ${node.server_version}`,
		Disk: node.disk,
		Connections: node.max_connections && `${node.connections} of ${node.max_connections}`,
		Lag: duration(node.lag_seconds),
		'Transactions behind': number(node.lag_transactions),
		'Written/s': number(node.written_per_second),
		'Applied/s': number(node.applied_per_second),
		'Last heard': !node.links && node.last_seen && moment(node.last_seen),
		'No answer': node.error,
	};

	show('subject', `${name} `, badge(statusOf(node)), html('span', {class: 'faint'}, stateOf(node)));
	show('details', findings.filter(f => f.node_name === name).map(f => findingDraw(f, [])),
		html('dl', {}, Object.entries(facts).filter(([, value]) => value).map(([title, value]) => [html('dt', {}, title), html('dd', {}, value)])),
		// The console asks no spoke. If it runs on a spoke, it asks only the hubs of that spoke.
		node.links || node.error ? [] :
			note(`This console does not connect to ${name}. To see its version, disk and connections, run "replp2p serve" on its server.`),
		linksDraw(node, nodes));
}

// Several nodes find the same conflict, so a sum would count it several times.
function conflictsShow(nodes) {
	const tables = groupBy(nodes.flatMap(node => node.table_conflicts ?? []), 'relation')
		.map(([name, counts]) => [name ?? 'other tables', Math.max(...counts.map(c => c.count))]);

	cardShow('conflicts', table(['Table', 'Most on one node'],
		tables.sort((a, b) => b[1] - a[1]).map(([name, count]) => [name, number(count)])));
}

// Return the row that was kept above the row that was lost. Values that differ are bold.
function conflictDraw(conflict) {
	const {columns, lost_origin} = conflict;
	const row = (title, side) => [title, ...columns.map(c => html(c.differs ? 'b' : 'span', {}, shorten(c[side] ?? 'NULL', 199)))];
	const rows = [conflict.has_kept && row('kept', 'kept'), conflict.has_lost && row(lost_origin ? `lost by ${lost_origin}` : 'lost', 'lost')];

	return html('article', {},
		html('p', {}, html('span', {class: 'faint'}, moment(conflict.detected_at)), ' ', html('b', {}, conflict.relation), ` ${conflict.key ?? ''}: `,
			[conflict.conflict_type, conflict.resolution, conflict.message].filter(Boolean).join(', ')),
		table(['', ...columns.map(c => c.name)], rows.filter(Boolean)));
}

function lostWorkDraw({status, since, description, hint}) {
	return html('article', {},
		html('p', {}, badge(status), ' ', html('span', {class: 'faint'}, moment(since)), ` ${description}`),
		hint.split('\n').map(command => html('p', {class: 'faint'}, html('code', {}, command))));
}

function progressShow(nodes) {
	const joins = nodes.filter(node => node.join).map(({node_name, join}) => html('article', {},
		html('p', {}, html('b', {}, node_name), ` joins: ${join.phase}`),
		html('progress', join.bytes_total ? {max: join.bytes_total, value: join.bytes_processed} : {}),
		note(`${join.tables_processed} of ${join.tables_total} tables, ${bytes(join.bytes_processed)} of ${bytes(join.bytes_total)}`),
		note(join.last_error ?? join.waits_for ?? '')));
	const repairs = nodes.filter(node => node.repair).map(({node_name, repair}) => html('article', {},
		html('p', {}, html('b', {}, node_name), ` repairs ${repair.relation} from ${repair.from_node}`),
		html('progress', {}),
		note(`${number(repair.rows_written)} rows written, ${bytes(repair.bytes_received)} received`)));

	cardShow('progress', joins, repairs);
}

function placementsShow(placements) {
	const replica = p => p.state === 'active' ? p.node_name : `${p.node_name} (${p.state})`;

	cardShow('placements', table(['Table', 'Nodes'],
		groupBy(placements, 'relation').map(([name, replicas]) => [name, replicas.map(replica).join(', ')])));
}

function feedsShow(feeds) {
	cardShow('feeds', table(['Partner', 'Direction', 'Table', 'State', 'Lag', 'Node', 'Error'],
		feeds.map(f => [html('b', {}, f.partner), f.direction, f.relation, f.state, duration(f.lag_seconds), f.node_name, f.error_message])));
}

//
// Updates
//

async function get(path) {
	const response = await fetch(path, {signal: AbortSignal.timeout(TIMEOUT_MS)});
	if (!response.ok)
		throw new Error(await response.text());
	return response.json();
}

let history = [];
let group;
let selected; // the name of the node in the dialog

// Add a summary to the history. After a pause, such as that of a hidden tab, the server has the missing points.
async function historyExtend({time, nodes}) {
	const age = point => Date.parse(time) - Date.parse(point.time);

	if (history.length === 0 || age(history.at(-1)) > 2 * TIMEOUT_MS)
		history = await get('history');
	history = history.filter(point => age(point) > 0 && age(point) <= HISTORY_MS);
	history.push({time, nodes: nodes.map(({node_name, lag_seconds, written_per_second}) => ({node_name, lag_seconds, written_per_second}))});
}

async function update() {
	try {
		group = await get('status');
		await historyExtend(group);
		const charts = {history, events: group.events ?? [], named: namedFind(history)};

		headlineShow(group);
		nodesShow(group.nodes);
		if (part('dialog').open)
			detailsShow(group, selected);
		cardShow('findings', group.findings.map(f => findingDraw(f, [nodeButton(f.node_name), ': '])));
		pictureShow(group.nodes);
		chartShow('lag', charts, {field: 'lag_seconds', units: TIME_UNITS, least: 0.1});
		chartShow('throughput', charts, {field: 'written_per_second', units: {'': 1}, least: 10});
		eventsShow(charts.events);
		conflictsShow(group.nodes);
		progressShow(group.nodes);
		placementsShow(group.placements);
		feedsShow(group.feeds);
		show('updated', `as of ${clock(group.time)}`);
		part('failure').hidden = true;
	} catch (error) {
		document.title = 'UNKNOWN · replp2p';
		show('verdict', badge('UNKNOWN'));
		show('redundancy');
		part('dialog').close();
		show('failure', `This page is out of date: ${error.message}`);
		part('failure').hidden = false;
	}
	setTimeout(update, POLL_MS);
}

// Each of these requests is a query on the node, so they are rare.
async function rowsUpdate() {
	try {
		if (!document.hidden)
			cardShow('rows', (await get('conflicts')).map(conflictDraw));
	} catch (error) {
		cardShow('rows', part('conflicts').hasChildNodes() ? note(`They are not shown: ${error.message}`) : []);
	}
	// the card above says why a request has failed
	if (!document.hidden)
		cardShow('lost', (await get('lost-work').catch(() => [])).map(lostWorkDraw));
	setTimeout(rowsUpdate, ROWS_POLL_MS);
}

document.addEventListener('click', ({target}) => {
	const name = target.closest('[data-node]')?.dataset.node;

	if (target === part('dialog')) // its backdrop
		part('dialog').close();
	else if (name !== undefined && part('failure').hidden) {
		selected = name;
		part('dialog').showModal();
		detailsShow(group, selected);
	}
});

update();
rowsUpdate();
