const element = (id) => document.getElementById(id);
const name = new URLSearchParams(location.search).get("name") ?? "";
const room = new URLSearchParams(location.search).get("room") ?? "lobby";
element("enter").room.value = room;
element("enter").hidden = name !== "";
element("say").hidden = name === "";

function row(strong, rest) {
  const item = document.createElement("li");
  item.appendChild(document.createElement("b")).textContent = strong;
  item.appendChild(document.createElement("span")).textContent = rest;
  return item;
}

const events = new EventSource(`events?${new URLSearchParams({ room, name })}`);
events.onmessage = (event) => {
  const { users, incomplete, messages } = JSON.parse(event.data);
  element("status").textContent = incomplete ? `At least ${users.length} online (${incomplete})` : `${users.length} online`;
  element("users").replaceChildren(...users.map((user) => row(user.name, ` on ${user.servers.join(" and ")}`)));
  element("messages").replaceChildren(...messages.map((message) => row(`${message.name}: `, message.text)));
};
events.onerror = () => {
  element("status").textContent = "This page has no connection to its server.";
  element("users").replaceChildren();
};

element("say").onsubmit = async (event) => {
  event.preventDefault();
  const body = new URLSearchParams({ room, name, text: event.target.text.value });
  const failure = await fetch("say", { method: "POST", body }).then((response) => (response.ok ? "" : response.text()), String);
  element("error").textContent = failure;
  if (!failure) event.target.reset();
};
