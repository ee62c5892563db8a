// Formulas as models write them, LaTeX between $..$, $$..$$, \(..\) or \[..\], made into MathML. It knows the common
// commands; others stay readable as their source. Only elements and texts are made, with no attribute from the source.
const MATHML = "http://www.w3.org/1998/Math/MathML", DEEPEST = 40, LONGEST_FORMULA = 4000;
const LETTERS = "alpha α beta β gamma γ delta δ epsilon ϵ varepsilon ε zeta ζ eta η theta θ vartheta ϑ iota ι kappa κ lambda λ mu μ nu ν xi ξ pi π rho ρ sigma σ tau τ upsilon υ phi ϕ varphi φ chi χ psi ψ omega ω Gamma Γ Delta Δ Theta Θ Lambda Λ Xi Ξ Pi Π Sigma Σ Upsilon Υ Phi Φ Psi Ψ Omega Ω infty ∞ partial ∂ nabla ∇ ell ℓ hbar ℏ emptyset ∅ varnothing ∅ Re ℜ Im ℑ aleph ℵ degree °";
const SIGNS = "times × cdot ⋅ div ÷ pm ± mp ∓ ast ∗ star ⋆ circ ∘ bullet • le ≤ leq ≤ ge ≥ geq ≥ ll ≪ gg ≫ ne ≠ neq ≠ approx ≈ sim ∼ simeq ≃ cong ≅ equiv ≡ propto ∝ to → rightarrow → leftarrow ← leftrightarrow ↔ Rightarrow ⇒ implies ⇒ Leftarrow ⇐ Leftrightarrow ⇔ iff ⇔ mapsto ↦ uparrow ↑ downarrow ↓ in ∈ notin ∉ ni ∋ subset ⊂ subseteq ⊆ supset ⊃ supseteq ⊇ cup ∪ cap ∩ setminus ∖ forall ∀ exists ∃ neg ¬ lnot ¬ land ∧ wedge ∧ lor ∨ vee ∨ oplus ⊕ otimes ⊗ perp ⊥ parallel ∥ mid ∣ angle ∠ ldots … dots … cdots ⋯ vdots ⋮ ddots ⋱ langle ⟨ rangle ⟩ lfloor ⌊ rfloor ⌋ lceil ⌈ rceil ⌉ prime ′ lbrace { rbrace } vert | Vert ‖ colon : therefore ∴ because ∵";
const LARGE = "sum ∑ prod ∏ int ∫ iint ∬ oint ∮ bigcup ⋃ bigcap ⋂ coprod ∐";
const ACCENTS = { hat: "^", widehat: "^", bar: "‾", overline: "‾", vec: "→", dot: "˙", ddot: "¨", tilde: "~", widetilde: "~" };
const FENCES = { matrix: ["", ""], pmatrix: ["(", ")"], bmatrix: ["[", "]"], Bmatrix: ["{", "}"], vmatrix: ["|", "|"], Vmatrix: ["‖", "‖"], cases: ["{", ""] };
const WORDS = /^(sin|cos|tan|cot|sec|csc|arcsin|arccos|arctan|sinh|cosh|tanh|log|ln|lg|exp|det|dim|ker|gcd|arg|deg|mod|Pr)$/, LIMITS = /^(lim|limsup|liminf|max|min|sup|inf|argmax|argmin)$/;
const pairs = (text) => new Map(text.split(" ").flatMap((word, i, all) => (i % 2 ? [] : [[word, all[i + 1]]])));
const SYMBOLS = { mi: pairs(LETTERS), mo: pairs(SIGNS), large: pairs(LARGE) };

function math(name, ...inside) {
  const node = document.createElementNS(MATHML, name);
  node.append(...inside);
  return node;
}

class Formula {
  constructor(text) {
    this.words = text.match(/\\[a-zA-Z]+\*?|\\.|\d+(?:[.,]\d+)*|\s+|./gsu) || [];
    this.at = 0;
    this.depth = 0;
  }
  peek() {
    while (/^\s/.test(this.words[this.at] || "")) this.at++;
    return this.words[this.at];
  }
  next() { this.peek(); return this.words[this.at++]; }
  // The source between braces, for words that are no formula.
  plain() {
    if (this.peek() !== "{") return this.next() || "";
    let text = "";
    for (let open = 0; this.at < this.words.length;) {
      const word = this.words[this.at++];
      open += word === "{" ? 1 : word === "}" ? -1 : 0;
      if (!open) break;
      if (word !== "{") text += word;
    }
    return text;
  }
  // Up to one of the words `ends`, which is taken.
  row(...ends) {
    const row = math("mrow");
    if (++this.depth > DEEPEST) throw new RangeError("too deep");
    for (let word; (word = this.peek()) !== undefined && !ends.includes(word);) row.append(this.scripts());
    this.at++;
    this.depth--;
    return row.childNodes.length === 1 ? row.firstChild : row;
  }
  argument() {
    if (this.peek() !== "{") return this.atom();
    this.at++;
    return this.row("}");
  }
  scripts() {
    const base = this.atom(), limits = base.limits;
    let below = null, above = null;
    for (let word; (word = this.peek()) === "_" || word === "^" || word === "'";) {
      this.at++;
      if (word === "'") above = above ? math("mrow", above, math("mo", "′")) : math("mo", "′");
      else if (word === "_") below = this.argument();
      else above = above ? math("mrow", above, this.argument()) : this.argument();
    }
    const [both, under, over] = limits ? ["munderover", "munder", "mover"] : ["msubsup", "msub", "msup"];
    return below && above ? math(both, base, below, above) : below ? math(under, base, below) : above ? math(over, base, above) : base;
  }
  table(name) {
    const node = math("mtable"), [open, close] = FENCES[name] || ["", ""];
    if (name === "array") this.plain();  // how its columns stand
    for (let row = math("mtr"), cell = math("mtd"), word; ; ) {
      word = this.peek();
      const ends = word === undefined || word === "\\end";
      if (!ends && word !== "&" && word !== "\\\\") { cell.append(this.scripts()); continue; }
      row.append(cell);
      cell = math("mtd");
      if (word !== "&") {
        if (row.childNodes.length > 1 || row.textContent) node.append(row);
        row = math("mtr");
      }
      this.at++;
      if (ends) break;
    }
    this.plain();
    return math("mrow", ...(open ? [math("mo", open)] : []), node, ...(close ? [math("mo", close)] : []));
  }
  command(name) {
    const sign = SYMBOLS.mo.get(name), letter = SYMBOLS.mi.get(name), large = SYMBOLS.large.get(name);
    if (letter) return math("mi", letter);
    if (sign) return math("mo", sign);
    if (large || LIMITS.test(name)) {
      const node = math("mo", large || name);
      node.limits = !large || !/int$/.test(name);
      return node;
    }
    if (WORDS.test(name)) return math("mi", name);
    if (/^[dtc]?frac$/.test(name)) return math("mfrac", this.argument(), this.argument());
    if (name === "binom") return math("mrow", math("mo", "("), math("mtable", math("mtr", math("mtd", this.argument())), math("mtr", math("mtd", this.argument()))), math("mo", ")"));
    if (name === "sqrt") {
      if (this.peek() !== "[") return math("msqrt", this.argument());
      this.at++;
      const root = this.row("]");
      return math("mroot", this.argument(), root);
    }
    if (ACCENTS[name]) return math("mover", this.argument(), math("mo", ACCENTS[name]));
    if (name === "underline") return math("munder", this.argument(), math("mo", "_"));
    if (/^(text|textbf|textit|textrm|mbox|mathrm|operatorname\*?)$/.test(name)) return math("mtext", this.plain());
    if (/^(math(bf|bb|cal|sf|it|scr|frak)|boldsymbol|boxed|displaystyle|limits|nolimits)$/.test(name)) return this.peek() === "{" ? this.argument() : math("mrow");
    if (/^(left|right|[bB]ig+[lr]?)$/.test(name)) {
      const word = this.next() || "";
      return word === "." ? math("mrow") : math("mo", SYMBOLS.mo.get(word.slice(1)) || word.replace(/^\\/, ""));
    }
    if (/^(quad|qquad)$/.test(name)) return math("mtext", "\u2003");
    if (name === "begin") return this.table(this.plain().replace("*", ""));
    return math("mtext", `\\${name}`);
  }
  atom() {
    const word = this.next();
    if (word === undefined) return math("mrow");
    if (word === "{") return this.row("}");
    if (/^\\[a-zA-Z]/.test(word)) return this.command(word.slice(1));
    if (/^\\[,;:! ]$/.test(word)) return math("mtext", word === "\\!" ? "" : "\u2009");
    if (/^\d/.test(word)) return math("mn", word);
    if (/^\p{L}/u.test(word)) return math("mi", word);
    return math("mo", word.replace(/^\\/, "").replace("-", "−"));
  }
}

// `alone`: in a line of its own.
function formula(source, alone) {
  if (source.length > LONGEST_FORMULA) return el("code", source);
  const node = math("math");
  if (alone) node.setAttribute("display", "block");
  try {
    const all = new Formula(source);
    while (all.peek() !== undefined) node.append(all.row());
  } catch {
    return el("code", source);
  }
  return node;
}
